// KeyKeeper: keeps the keys of one issuer current. It fetches them at the start, at intervals, and
// when a token names a key that it lacks, but for such tokens only once in kDemandGapUs. While
// fetches fail it keeps the keys that it has, tries again, and reports the trouble.
//
// Any thread. It fetches on a thread of its own, so a provider that hangs delays no other.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "base/thread_executor.h"
#include "server/config/issuer_config.h"
#include "server/security/oidc/key_set.h"
#include "server/security/security_stats.h"

namespace jangada::server::security::oidc {

class KeyKeeper {
 public:
  static constexpr int64_t kDemandGapUs = 3'000'000;
  /// Below troubles::kRememberedUs, so that status names the trouble as long as it lasts.
  static constexpr int64_t kRetryUs = 10'000'000;
  /// Each holds a token. Further ones are told to retry, and find the new keys then.
  static constexpr size_t kMaxWaiters = 256;

  /// `folder`: for the copy of the keys; empty: none is kept.
  KeyKeeper(IssuerConfig config, std::string folder, int64_t refresh_ms);
  ~KeyKeeper() { Stop(); }

  const IssuerConfig& config() const { return config_; }
  /// Never null; empty until the first keys are known.
  std::shared_ptr<const KeySet> keys() const { return keys_.load(); }

  /// `done` runs once the key is known, or a fetch that began after this call has not brought it.
  /// kUnavailable: the provider cannot be asked. It must be short.
  void Await(const std::string& key_id, Callback<Status> done);

  /// Answers all who wait. Idempotent.
  void Stop();

  IssuerStats stats() const;

 private:
  struct Waiter {
    std::string key_id;
    uint64_t fetches_begun = 0;
    Callback<Status> done;
  };

  void Fetch();
  void Take(KeySet fetched);
  void Conclude(const Status& outcome, uint64_t fetch);
  void FetchOnDemand();
  bool Has(const std::string& key_id) const;

  const IssuerConfig config_;
  const std::string folder_;
  const int64_t refresh_us_;
  std::atomic<std::shared_ptr<const KeySet>> keys_;
  std::atomic<bool> stopped_ = false;

  // Under mutex_.
  mutable std::mutex mutex_;
  std::vector<Waiter> waiters_;
  bool is_demanded_ = false;  // FetchOnDemand is due
  int64_t next_demand_us_ = 0;
  uint64_t fetches_begun_ = 0;
  std::optional<Error> failure_;  // of the last fetch
  uint64_t good_fetches_ = 0;
  uint64_t failed_fetches_ = 0;

  // On thread_.
  Executor::TimerId timer_ = 0;
  bool is_saved_ = false;  // the copy has the present keys

  ThreadExecutor thread_{"oidc-keys"};
};

}  // namespace jangada::server::security::oidc
