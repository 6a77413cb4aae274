// LocalMaintenance: Maintenance of this node; it posts each call to the shard that it concerns.
// Any thread.
#pragma once

#include <utility>

#include "server/broker/maintenance.h"
#include "server/node/adapters/unused_removal.h"
#include "server/node/node_services.h"

namespace jangada::server {

class LocalMaintenance final : public Maintenance {
 public:
  static constexpr int64_t kCopyRateLeaseUs = 30'000'000;

  /// Both outlive this.
  LocalMaintenance(NodeServices& services, storage::LogStore& store)
      : services_(services), store_(store) {}

  void SetDrained(bool drained, Callback<> done) override {
    services_.controller_shard().Post([this, drained, done = std::move(done)]() mutable {
      services_.drain().Set(drained);
      done();
    });
  }

  void CheckStop(Callback<Result<StopVerdict>> done) override {
    services_.controller_shard().Post(
        [this, done = std::move(done)]() mutable { services_.drain().Check(std::move(done)); });
  }

  void LimitCopyRate(GroupId group, int64_t bytes_per_second, Callback<> done) override {
    services_.replicas().With(
        group, [bytes_per_second, done = std::move(done)](ReplicatedLog* hosted) mutable {
          if (hosted != nullptr)
            hosted->replica().LimitCopyRate(bytes_per_second, kCopyRateLeaseUs);
          done();
        });
  }

  void Scrub(bool start, Callback<ScrubView> done) override {
    services_.controller_shard().Post([this, start, done = std::move(done)]() mutable {
      if (start) services_.upkeep().scrubber.ScrubNow();
      const storage::DamageTable::Totals totals = store_.damage().totals();
      done(ScrubView{.pass = services_.upkeep().scrubber.state(),
                     .waiting_entries = totals.damaged - totals.lost,
                     .lost_entries = totals.lost,
                     .repaired_entries = totals.repaired,
                     .has_lost_store = store_.may_have_lost_groups()});
    });
  }

  void Erase(bool start, Callback<EraseState> done) override {
    services_.controller_shard().Post([this, start, done = std::move(done)]() mutable {
      if (start) services_.upkeep().eraser.EraseNow();
      done(services_.upkeep().eraser.state());
    });
  }

  void RemoveUnused(const std::string& principal, bool validate_only,
                    Callback<Result<UnusedRemoved>> done) override {
    RemoveUnusedOf(principal, validate_only, services_.replicas(), std::move(done));
  }

 private:
  NodeServices& services_;
  storage::LogStore& store_;
};

}  // namespace jangada::server
