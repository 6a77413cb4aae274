#include "base/troubles.h"

#include <algorithm>
#include <chrono>
#include <mutex>

#include "base/cut_text.h"
#include "base/log.h"
#include "base/log_rate_limiter.h"

namespace jangada::troubles {
namespace {

constexpr size_t kMaxDetailBytes = 300;

constexpr Trouble kLoggedError = {.kind = "errors_logged",
                                  .severity = Severity::kNotice,
                                  .what = "logged errors",
                                  .next = "read its log"};

struct History {
  Trouble trouble;
  uint64_t count = 0;
  int64_t since_us = 0;  // the first time after a pause
  int64_t last_us = 0;
  std::string detail = {};
};

struct Registry {
  std::mutex mutex;
  std::map<std::string_view, History> by_what;  // as many as there are constants
  LogRateLimiter lines;
};

/// It is never destroyed: threads may note a trouble while the process exits.
Registry& TheRegistry() {
  static auto* const registry = new Registry();
  return *registry;
}

int64_t NowUs() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

void Record(const Trouble& trouble, std::string_view detail) {
  Registry& registry = TheRegistry();
  const std::lock_guard lock(registry.mutex);
  const int64_t now_us = NowUs();
  History& history = registry.by_what[trouble.what];
  if (history.count++ == 0 || now_us - history.last_us > kRememberedUs) history.since_us = now_us;
  history.trouble = trouble;
  history.last_us = now_us;
  history.detail = CutText(std::string(detail), kMaxDetailBytes);
}

std::string ImpactOf(const Trouble& trouble, std::string_view detail) {
  if (detail.empty()) return trouble.impact;
  return *trouble.impact == '\0' ? std::string(detail)
                                 : fmt::format("{} ({})", trouble.impact, detail);
}

}  // namespace

void Note(const Trouble& trouble, std::string_view detail) {
  Record(trouble, detail);
  if (const uint64_t times = TheRegistry().lines.Note(trouble.what, NowUs())) {
    const std::string impact = ImpactOf(trouble, detail);
    log::Write(trouble.severity == Severity::kNotice ? log::Level::kInfo : log::Level::kWarn,
               "this node has {}{}{}; {} times={}", trouble.what, impact.empty() ? "" : ": ",
               impact, trouble.next, times);
  }
}

void End(const Trouble& trouble) {
  Registry& registry = TheRegistry();
  const std::lock_guard lock(registry.mutex);
  const auto found = registry.by_what.find(trouble.what);
  if (found == registry.by_what.end()) return;
  found->second.last_us = std::min(found->second.last_us, NowUs() - kRememberedUs - 1);
}

void NoteLoggedError(std::string_view format) {
  // The event alone: the values may name what not every reader of the status may know.
  const size_t value = format.find_first_of("={");
  const size_t end = value == std::string_view::npos ? value : format.rfind(' ', value);
  if (value == 0) return;
  Record(kLoggedError, format.substr(0, end));
}

std::vector<Report> Recent(int64_t within_us) {
  Registry& registry = TheRegistry();
  const std::lock_guard lock(registry.mutex);
  const int64_t now_us = NowUs();
  std::vector<Report> reports;
  for (const auto& [what, history] : registry.by_what) {
    if (now_us - history.last_us >= within_us) continue;
    reports.push_back({.kind = history.trouble.kind,
                       .severity = history.trouble.severity,
                       .what = std::string(what),
                       .impact = ImpactOf(history.trouble, history.detail),
                       .next = history.trouble.next,
                       .for_ms = (now_us - history.since_us) / 1000});
  }
  return reports;
}

std::map<std::string, uint64_t> Counts() {
  Registry& registry = TheRegistry();
  const std::lock_guard lock(registry.mutex);
  std::map<std::string, uint64_t> counts;
  for (const auto& [what, history] : registry.by_what)
    counts[history.trouble.kind] += history.count;
  return counts;
}

}  // namespace jangada::troubles
