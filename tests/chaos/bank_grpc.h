// The bank workload's way through the C++ library.
#pragma once

#include <memory>

#include "jangada/client.h"
#include "tests/chaos/bank_api.h"

namespace jangada::chaos {

/// `client` outlives it.
std::unique_ptr<BankApi> MakeGrpcBankApi(client::Client& client);

}  // namespace jangada::chaos
