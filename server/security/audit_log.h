// AuditLog: who did what, and who was refused, one JSON line each. Changes go to one file, and
// refusals and failed attempts, which anybody can cause, to another, each with its own queue and
// its own share of the disk: no number of refusals pushes a change out. Refusals are also limited
// in rate. Lines that were left out are counted in a line of their own.
//
// Any thread. Record only queues; a thread of the log's own writes.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "base/executor.h"
#include "base/log_rate_limiter.h"
#include "server/security/audit_file.h"
#include "server/security/security.h"

namespace jangada::server::security {

class AuditLog {
 public:
  /// In each second. One host cannot hide the refusals of another.
  static constexpr int kMaxRefusals = 500;
  static constexpr int kMaxRefusalsPerHost = 50;
  /// Of each file: enough for a request that changes every ACL that a cluster can hold.
  static constexpr size_t kMaxQueuedBytes = 32 << 20;

  /// `max_bytes`: of all files together. `writer` may block, and is stopped before this goes.
  AuditLog(const std::string& path, int64_t max_bytes, int32_t node_id, Executor& writer);
  ~AuditLog();  // writes what is queued

  /// Creates the files.
  Status Open();

  void Record(const Caller& caller, const AuditEvent& event, const Status& outcome);

  uint64_t dropped() const { return dropped_; }

 private:
  struct Stream {
    const AuditFile file;
    std::string queued = {};
    uint64_t unreported_drops = 0;
  };

  bool AdmitsRefusal(const std::string& host);
  void Flush(Stream& stream, bool report_drops);
  std::string BeginLine() const;
  // REQUIRES: mutex_ is held.
  void Drop(Stream& stream, uint64_t lines);
  void ReportLater(Stream& stream, uint64_t drops);

  const int32_t node_id_;
  Executor& writer_;
  std::atomic<uint64_t> dropped_ = 0;
  LogRateLimiter complaints_;

  std::mutex mutex_;  // never held during I/O
  Stream changes_;
  Stream refusals_;
  int64_t second_ = 0;  // in which these were counted:
  int refusals_in_all_ = 0;
  std::map<std::string, int> refusals_by_host_;
};

}  // namespace jangada::server::security
