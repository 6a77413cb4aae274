#include "server/controller/quota_records.h"

#include <utility>
#include <vector>

namespace jangada::server::record {
namespace {

void WriteQuotaChange(const quotas::Change& change, v1::controller::Quota* out) {
  if (change.entity.user) out->mutable_user()->set_text(*change.entity.user);
  if (change.entity.client_id) out->mutable_client_id()->set_text(*change.entity.client_id);
  if (change.produce) out->mutable_produce()->set_bytes_per_second(*change.produce);
  if (change.fetch) out->mutable_fetch()->set_bytes_per_second(*change.fetch);
}

std::vector<quotas::Change> ReadQuotaChanges(
    const google::protobuf::RepeatedPtrField<v1::controller::Quota>& in) {
  std::vector<quotas::Change> changes;
  for (const v1::controller::Quota& from : in) {
    quotas::Change& change = changes.emplace_back();
    if (from.has_user()) change.entity.user = from.user().text();
    if (from.has_client_id()) change.entity.client_id = from.client_id().text();
    if (from.has_produce()) change.produce = from.produce().bytes_per_second();
    if (from.has_fetch()) change.fetch = from.fetch().bytes_per_second();
  }
  return changes;
}

}  // namespace

void Write(const AlterQuotas& body, v1::controller::Command* out) {
  v1::controller::AlterQuotas* to = out->mutable_alter_quotas();
  for (const quotas::Change& change : body.changes) WriteQuotaChange(change, to->add_changes());
}

void WriteQuotas(const quotas::QuotaSet& set, v1::controller::Image* out) {
  for (const auto& [entity, rates] : set.rates) {
    WriteQuotaChange({entity, rates.produce, rates.fetch}, out->add_quotas());
  }
}

AlterQuotas ReadAlterQuotas(const v1::controller::AlterQuotas& in) {
  return {ReadQuotaChanges(in.changes())};
}

std::shared_ptr<const quotas::QuotaSet> ReadQuotas(const v1::controller::Image& in, bool* good) {
  Result<quotas::QuotaSet> set = quotas::QuotaSet().With(ReadQuotaChanges(in.quotas()));
  if (!set.ok()) *good = false;
  if (!set.ok() || set->rates.empty()) return nullptr;
  return std::make_shared<const quotas::QuotaSet>(*std::move(set));
}

}  // namespace jangada::server::record
