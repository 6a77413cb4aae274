#include "server/partition/refusing_topics.h"

#include <atomic>
#include <cstdlib>
#include <mutex>

#include "base/troubles.h"

namespace jangada::server::refusing_topics {
namespace {

constexpr size_t kMaxTopics = 16;

constexpr troubles::Trouble kBatchesRefused = {
    .kind = "records_refused",
    .severity = troubles::Severity::kNotice,
    .what = "refused batches that break their topic's rules",
    .next = "their producers got the reason; compare with: jangada topic describe TOPIC"};

struct Refusal {
  ErrorCode why = ErrorCode::kInternal;
  int64_t at_ms = 0;
};

struct Table {
  std::mutex mutex;
  std::map<std::string, Refusal> by_topic;
  std::atomic<bool> has_any = false;
};

Table& TheTable() {
  static auto* const table = new Table();
  return *table;
}

}  // namespace

void OnRefused(const std::string& topic, ErrorCode why, int64_t now_ms) {
  troubles::Note(kBatchesRefused, ErrorCodeName(why));
  Table& table = TheTable();
  const std::lock_guard lock(table.mutex);
  if (table.by_topic.size() == kMaxTopics && !table.by_topic.contains(topic)) return;
  table.by_topic[topic] = {why, now_ms};
  table.has_any = true;
}

void OnAccepted(const std::string& topic) {
  Table& table = TheTable();
  if (!table.has_any.load(std::memory_order_relaxed)) return;
  const std::lock_guard lock(table.mutex);
  table.by_topic.erase(topic);
  table.has_any = !table.by_topic.empty();
}

std::map<std::string, ErrorCode> List(int64_t now_ms) {
  Table& table = TheTable();
  const std::lock_guard lock(table.mutex);
  std::erase_if(table.by_topic, [now_ms](const auto& one) {
    return std::abs(now_ms - one.second.at_ms) >= troubles::kRememberedUs / 1000;
  });
  table.has_any = !table.by_topic.empty();
  std::map<std::string, ErrorCode> topics;
  for (const auto& [topic, refusal] : table.by_topic) topics[topic] = refusal.why;
  return topics;
}

}  // namespace jangada::server::refusing_topics
