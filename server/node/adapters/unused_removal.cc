#include "server/node/adapters/unused_removal.h"

#include <memory>
#include <mutex>
#include <utility>

#include "server/groups/coordinator.h"
#include "server/transactions/coordinator.h"

namespace jangada::server {
namespace {

/// The sum of the coordinators' answers. It answers when its last owner lets it go.
class RemovalSum {
 public:
  explicit RemovalSum(Callback<Result<UnusedRemoved>> done) : done_(std::move(done)) {}
  ~RemovalSum() { done_(failure_.ok() ? Result<UnusedRemoved>(sum_) : failure_.error()); }
  RemovalSum(const RemovalSum&) = delete;
  RemovalSum& operator=(const RemovalSum&) = delete;

  void Add(quotas::Removal UnusedRemoved::* table, const Result<quotas::Removal>& part) {
    const std::lock_guard lock(mutex_);
    if (!part.ok()) {
      failure_ = Error{ErrorCode::kUnavailable, "A coordinator has just changed: try again."};
      return;
    }
    ++sum_.coordinators;
    (sum_.*table).removed += part->removed;
    (sum_.*table).in_use += part->in_use;
    (sum_.*table).has_more |= part->has_more;
  }

 private:
  Callback<Result<UnusedRemoved>> done_;
  std::mutex mutex_;
  UnusedRemoved sum_;  // under mutex_
  Status failure_;     // likewise
};

}  // namespace

void RemoveUnusedOf(const std::string& principal, bool validate_only,
                    const ReplicaManager& replicas, Callback<Result<UnusedRemoved>> done) {
  const auto sum = std::make_shared<RemovalSum>(std::move(done));
  for (const auto& host : replicas.hosts()) {
    host->shard().Post([&host = *host, principal, validate_only, sum] {
      const auto ask = [&](const auto& coordinators, quotas::Removal UnusedRemoved::* table) {
        for (auto* coordinator : coordinators) {
          if (!coordinator->replica().IsReadyLeader()) continue;
          coordinator->RemoveUnused(
              principal, validate_only,
              [sum, table](const Result<quotas::Removal>& part) { sum->Add(table, part); });
        }
      };
      ask(host.Coordinators(), &UnusedRemoved::groups);
      ask(host.TransactionCoordinators(), &UnusedRemoved::transactional_ids);
    });
  }
}

}  // namespace jangada::server
