// Troubles: what this process refuses, drops or runs short of. Whoever does so notes it here, and
// nothing more: the log tells of it once a minute, `jangada status` until a minute after the last
// time, and the metrics count it. Like the log, it belongs to the process. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace jangada::troubles {

/// As Cause.Severity in status.proto.
enum class Severity : uint8_t { kNotice = 1, kWarning = 2, kCritical = 3 };

/// Status makes one line of it: "node 2 has WHAT since 17:20: IMPACT; NEXT".
struct Trouble {
  const char* kind = "";  // stable, and listed in docs/reference/status.md: "connections_refused"
  Severity severity = Severity::kWarning;
  const char* what = "";    // "refused Kafka connections"
  const char* impact = "";  // "it holds kafka.max_connections"
  const char* next = "";    // "raise it, or find the client that leaks them"
};

/// `trouble` is a constant. `detail` is shown to all who may describe the cluster, so it names no
/// topic and no group: "the last from 10.0.0.7".
void Note(const Trouble& trouble, std::string_view detail = {});
/// The trouble is known to be over, so status tells of it no longer.
void End(const Trouble& trouble);
/// For the log, which calls it with each error's format.
void NoteLoggedError(std::string_view format);

/// A trouble, or a fault that a check has found, as a node reports it.
struct Report {
  std::string kind;
  Severity severity = Severity::kWarning;
  std::string what;
  std::string impact;
  std::string next;
  int64_t for_ms = -1;  // -1: not known
};

inline constexpr int64_t kRememberedUs = 60'000'000;

/// Those that were noted within `within_us`.
std::vector<Report> Recent(int64_t within_us = kRememberedUs);
/// By kind, since the process began.
std::map<std::string, uint64_t> Counts();

}  // namespace jangada::troubles
