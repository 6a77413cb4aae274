// Quotas in the controller's records and checkpoints: the part of records.cc that concerns them.
// Pure; any thread.
#pragma once

#include <memory>

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"

namespace jangada::server::record {

void Write(const AlterQuotas& body, v1::controller::Command* out);
void WriteQuotas(const quotas::QuotaSet& set, v1::controller::Image* out);

AlterQuotas ReadAlterQuotas(const v1::controller::AlterQuotas& in);
/// nullptr: there is none. What no version wrote makes `*good` false.
std::shared_ptr<const quotas::QuotaSet> ReadQuotas(const v1::controller::Image& in, bool* good);

}  // namespace jangada::server::record
