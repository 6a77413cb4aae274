#include "server/node/adapters/local_quotas.h"

#include <string>
#include <utility>

#include "server/broker/local_broker.h"

namespace jangada::server {
namespace {

/// "produce=5000000, fetch removed"
std::string RatesInAudit(const quotas::Change& change) {
  std::string detail;
  const auto add = [&detail](quotas::Direction direction, const std::optional<int64_t>& rate) {
    if (!rate) return;
    if (!detail.empty()) detail += ", ";
    detail += NameOf(direction);
    detail += *rate == 0 ? " removed" : "=" + std::to_string(*rate);
  };
  add(quotas::Direction::kProduce, change.produce);
  add(quotas::Direction::kFetch, change.fetch);
  return detail;
}

}  // namespace

void LocalQuotas::Follow(const ClusterMetadata& metadata) {
  throttle_.Load(metadata.quotas);
  caught_up_ = true;
}

Result<std::shared_ptr<const quotas::QuotaSet>> LocalQuotas::List() const {
  if (caught_up_) return broker_.metadata()->quotas;
  return Error{ErrorCode::kUnavailable,
               "this node has not caught up with the cluster's quotas yet; try again"};
}

void LocalQuotas::Alter(const security::Caller& caller, std::vector<quotas::Change> changes,
                        Callback<Status> done) {
  if (const Status valid = quotas::CheckChanges(changes); !valid.ok()) return done(valid);
  if (changes.empty()) return done(Status());
  auto audit = [&security = security_, caller, changes,
                done = std::move(done)](const Status& outcome) mutable {
    for (const quotas::Change& change : changes) {
      security.Audit(
          caller, {"AlterQuotas", "quota", Describe(change.entity), RatesInAudit(change)}, outcome);
    }
    done(outcome);
  };
  broker_.Submit(request::AlterQuotas{{}, std::move(changes)}, std::move(audit));
}

}  // namespace jangada::server
