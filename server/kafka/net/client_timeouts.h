// ClientTimeouts: when the client of one Kafka connection last sent or read anything, and whether
// that makes it idle, too slow or gone. It only judges; the session closes. On the connection's
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "server/kafka/net/listener.h"
#include "server/net/dead_peer_detector.h"

namespace jangada::server::kafka {

class ClientTimeouts {
 public:
  /// `options` outlives this.
  ClientTimeouts(const ListenerOptions& options, int64_t now_us)
      : options_(options),
        login_checked_us_(now_us),
        active_us_(now_us),
        dead_peer_detector_(options.vanished_ms) {}

  /// `begins_frame`: the frame that is now under way, if any, began with these bytes.
  void OnRead(int64_t now_us, bool begins_frame) {
    active_us_ = read_us_ = now_us;
    if (begins_frame) frame_since_us_ = now_us;
  }
  /// The node does not read the socket now, so the client's time for its frame begins again.
  void OnNotReading(int64_t now_us) { frame_since_us_ = read_us_ = now_us; }
  /// The node reads again, after a pause that does not count against the client.
  void OnReadingAgain(int64_t now_us, int64_t paused_us) {
    read_us_ = now_us;
    frame_since_us_ += paused_us;
  }
  void OnWriteBegun(int64_t now_us) { active_us_ = write_since_us_ = taken_us_ = now_us; }
  void OnWritten(int64_t now_us) { active_us_ = taken_us_ = now_us; }

  // These are asked about once a second.

  bool HasVanished(int fd, int64_t now_us) { return dead_peer_detector_.HasVanished(fd, now_us); }
  bool IsIdle(int64_t now_us) const { return now_us - active_us_ > options_.idle_timeout_us; }
  /// Asked until the client has logged in. Only its own time counts.
  bool LogsInSlowly(bool is_nodes_turn, int64_t now_us);
  /// `last_shortage`: AnswerBudget::LastShortageBy. Whether it has risen since the last call.
  bool SeesNewShortage(uint64_t last_shortage) {
    return std::exchange(last_shortage_, last_shortage) < last_shortage;
  }
  /// Why the client is too slow with the write under way, which has `bytes`; nullopt: it is not.
  std::optional<std::string> TakesSlowly(int fd, size_t bytes, int64_t now_us);
  /// Whether the frame under way has taken too long.
  bool SendsSlowly(size_t frame_bytes, int64_t now_us) const;
  /// The same by the stricter limits that hold while others wait for room.
  bool HindersOthers(size_t frame_bytes, int64_t now_us) const;

 private:
  const ListenerOptions& options_;
  int64_t login_checked_us_;
  int64_t login_us_ = 0;        // the client's own time until then
  int64_t active_us_;           // the last time that anything was read or written
  int64_t read_us_ = 0;         // the last time that anything was read
  int64_t frame_since_us_ = 0;  // of the frame under way
  int64_t write_since_us_ = 0;  // of the write under way
  int64_t taken_us_ = 0;        // the last time that the client took anything of it
  int unsent_bytes_ = 0;        // that the kernel held for the client at the last check
  uint64_t last_shortage_ = 0;
  DeadPeerDetector dead_peer_detector_;
};

}  // namespace jangada::server::kafka
