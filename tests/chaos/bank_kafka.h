// The bank workload's way through librdkafka.
#pragma once

#include <memory>
#include <string>

#include "tests/chaos/bank_api.h"

namespace jangada::chaos {

std::unique_ptr<BankApi> MakeKafkaBankApi(const std::string& bootstrap);

}  // namespace jangada::chaos
