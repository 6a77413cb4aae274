// FetchDownloads: the gate of one fetch for downloads from the bucket. It charges them to the
// client's quota, and lets a fetch of many partitions work on a few blocks at a time: the node's
// cache would evict the others before the client came back for them.
//
// Threads: see DownloadGate; the other methods on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "server/quotas/download_gate.h"
#include "server/quotas/throttle.h"

namespace jangada::server::quotas {

class FetchDownloads final : public DownloadGate {
 public:
  /// Once a fetch reads or awaits blocks of this size together, it begins no further download.
  static constexpr size_t kMaxBlockBytes = 16 << 20;

  /// `throttle` outlives the node's reader of the bucket; it may be null.
  FetchDownloads(Throttle* throttle, const Client& client);

  void NoteShared(size_t bytes) override { block_bytes_ += bytes; }
  bool AdmitNeeded(size_t bytes, int64_t now_us) override;
  bool AdmitAhead(size_t bytes, int64_t now_us) override { return Charge(bytes, now_us, 0); }

  /// The fetch asks its partitions again, so their blocks are counted anew.
  void BeginRound() { block_bytes_ = 0; }
  /// Whether the quota has held a download back.
  bool was_throttled() const { return was_throttled_; }

 private:
  bool Charge(size_t bytes, int64_t now_us, int64_t max_debt_us);

  Throttle* const throttle_;  // null: there are no quotas
  const std::string principal_;
  const std::string client_id_;
  std::atomic<size_t> block_bytes_ = 0;
  std::atomic<bool> was_throttled_ = false;
};

}  // namespace jangada::server::quotas
