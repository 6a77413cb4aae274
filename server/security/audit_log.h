// AuditLog: who did what, and who was refused, one JSON line each. Changes go to one file, and
// refusals and failed attempts, which anybody can cause, to another, each with its own queue and
// its own share of the disk: no number of refusals pushes a change out. Changes of users and ACLs
// are also copied to a third, where those that applications may make do not push them out. Refusals
// are limited in rate. Lines that were left out are counted in a line of their own.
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
  /// Of routine events of one caller on one resource so many are written, until it makes a pause.
  static constexpr int kMaxRoutineLines = 10;
  static constexpr int64_t kRoutinePauseUs = 600'000'000;
  /// Beyond so many such callers, all are forgotten.
  static constexpr size_t kMaxRoutines = 20'000;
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

  struct Routine {
    int64_t last_us = 0;
    int count = 0;
  };

  bool AdmitsRefusal(const std::string& host);
  /// The event's place in its row, from 1 up to one more than kMaxRoutineLines.
  int CountRoutine(const Caller& caller, const AuditEvent& event);
  void Flush(Stream& stream, bool report_drops);
  std::string BeginLine() const;
  // REQUIRES: mutex_ is held.
  void Queue(Stream& stream, const std::string& line);
  void Drop(Stream& stream, uint64_t lines);
  void ReportLater(Stream& stream, uint64_t drops);

  const int32_t node_id_;
  Executor& writer_;
  std::atomic<uint64_t> dropped_ = 0;
  LogRateLimiter complaints_;

  std::mutex mutex_;  // never held during I/O
  Stream changes_;
  Stream access_;  // users and ACLs
  Stream refusals_;
  std::map<std::string, Routine> routines_;
  int64_t second_ = 0;  // in which these were counted:
  int refusals_in_all_ = 0;
  std::map<std::string, int> refusals_by_host_;
};

}  // namespace jangada::server::security
