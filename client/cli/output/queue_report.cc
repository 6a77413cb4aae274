#include "client/cli/output/queue_report.h"

#include <algorithm>
#include <utility>

#include "client/cli/context.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using json::Json;
using Backlogs = google::protobuf::RepeatedPtrField<v1::QueueBacklog>;

constexpr const char* kLostFromQueue =
    "LOST records were deleted before a worker finished them; keep records for longer, or add "
    "workers";

constexpr const char* kBacklogShape =
    R"("waiting": "integer", "behind_key": "integer", "in_flight": "integer", "delayed": "integer",
  "dying": "integer", "dead": "integer", "oldest_seconds": "number|null", "accepted_total": "integer",
  "dead_total": "integer", "lost_total": "integer", "hindrance": "string|null")";

std::string HindranceName(const v1::QueueBacklog& backlog) {
  switch (backlog.hindrance()) {
    case v1::QueueBacklog::NONE: return "";
    case v1::QueueBacklog::FULL: return "full";
    case v1::QueueBacklog::DEAD_LETTERS: return "dead-letters";
    case v1::QueueBacklog::DAMAGED: return "damaged";
    case v1::QueueBacklog::BUCKET: return "bucket";
    default: return "unknown";
  }
}

v1::QueueBacklog SumOf(const Backlogs& backlogs) {
  v1::QueueBacklog sum;
  sum.set_oldest_age_ms(-1);
  for (const v1::QueueBacklog& one : backlogs) {
    sum.set_waiting(sum.waiting() + one.waiting());
    sum.set_behind_key(sum.behind_key() + one.behind_key());
    sum.set_in_flight(sum.in_flight() + one.in_flight());
    sum.set_delayed(sum.delayed() + one.delayed());
    sum.set_dying(sum.dying() + one.dying());
    sum.set_dead(sum.dead() + one.dead());
    sum.set_accepted_total(sum.accepted_total() + one.accepted_total());
    sum.set_dead_total(sum.dead_total() + one.dead_total());
    sum.set_lost_total(sum.lost_total() + one.lost_total());
    sum.set_oldest_age_ms(std::max(sum.oldest_age_ms(), one.oldest_age_ms()));
    sum.set_hindrance(std::max(sum.hindrance(), one.hindrance()));
  }
  return sum;
}

bool HasOldest(const v1::QueueBacklog& backlog) {
  return backlog.waiting() + backlog.in_flight() > 0 && backlog.oldest_age_ms() >= 0;
}

double OldestSeconds(const v1::QueueBacklog& backlog) {
  return static_cast<double>(backlog.oldest_age_ms()) / 1000;
}

/// A table whose rows end with a backlog. Columns about trouble appear only where there is some.
class BacklogTable {
 public:
  explicit BacklogTable(std::vector<std::string> header) : header_(std::move(header)) {}

  void Add(std::vector<Table::Cell> cells, const v1::QueueBacklog& backlog) {
    rows_.push_back(std::move(cells));
    *backlogs_.Add() = backlog;
  }

  std::string ToString(bool color) const {
    const v1::QueueBacklog sum = SumOf(backlogs_);
    const bool is_hindered = sum.hindrance() != v1::QueueBacklog::NONE;
    std::vector<std::string> header = header_;
    header.insert(header.end(), {"WAITING", "IN-FLIGHT", "DELAYED", "DEAD", "OLDEST-SECONDS"});
    if (sum.behind_key() > 0) header.emplace_back("BEHIND-KEY");
    if (sum.dying() > 0) header.emplace_back("DYING");
    if (sum.lost_total() > 0) header.emplace_back("LOST");
    if (is_hindered) header.emplace_back("HINDRANCE");
    Table table(header);
    for (const v1::QueueBacklog& one : backlogs_) {
      std::vector<Table::Cell> row = rows_[table.rows()];
      row.insert(row.end(),
                 {one.waiting(), one.in_flight(), one.delayed(), Toned(one.dead(), Tone::kWarning),
                  HasOldest(one) ? Fixed(OldestSeconds(one), 1) : ""});
      if (sum.behind_key() > 0) row.emplace_back(one.behind_key());
      if (sum.dying() > 0) row.emplace_back(one.dying());
      if (sum.lost_total() > 0) row.push_back(Toned(one.lost_total(), Tone::kBad));
      if (is_hindered) row.emplace_back(HindranceName(one), Tone::kBad);
      table.Add(std::move(row));
    }
    return table.ToString(color);
  }

 private:
  static Table::Cell Toned(int64_t records, Tone tone) {
    return {std::to_string(records), records > 0 ? tone : Tone::kPlain};
  }

  const std::vector<std::string> header_;
  std::vector<std::vector<Table::Cell>> rows_;
  Backlogs backlogs_;
};

Json WithBacklog(Json object, const v1::QueueBacklog& backlog) {
  object["waiting"] = backlog.waiting();
  object["behind_key"] = backlog.behind_key();
  object["in_flight"] = backlog.in_flight();
  object["delayed"] = backlog.delayed();
  object["dying"] = backlog.dying();
  object["dead"] = backlog.dead();
  object["oldest_seconds"] = HasOldest(backlog) ? Json(OldestSeconds(backlog)) : Json();
  object["accepted_total"] = backlog.accepted_total();
  object["dead_total"] = backlog.dead_total();
  object["lost_total"] = backlog.lost_total();
  object["hindrance"] = json::TextOrNull(HindranceName(backlog));
  return object;
}

std::vector<std::string> TopicsOfQueue(const v1::ListQueuesResponse::Entry& queue) {
  std::vector<std::string> topics;
  for (const v1::QueueBacklog& one : queue.topics()) topics.push_back(one.topic());
  return topics;
}

std::string WorkersTable(const v1::DescribeQueueResponse& queue, bool color) {
  Table table({"WORKER", "CLIENT", "HOST", "PARTITIONS"});
  for (const v1::QueueWorker& worker : queue.workers()) {
    std::vector<std::string> topics;
    for (const v1::QueueWorker::Assigned& one : worker.assignment()) {
      const std::vector<int32_t> partitions(one.partitions().begin(), one.partitions().end());
      topics.push_back(one.topic() + "[" + JoinNumbers(partitions) + "]");
    }
    table.Add({worker.worker_id(), worker.client_id(), worker.client_host(), Joined(topics, " ")});
  }
  return table.rows() == 0 ? "" : "\n" + table.ToString(color);
}

std::string QueueSettingsTable(const v1::DescribeQueueResponse& queue, bool color) {
  Table table({"SETTING", "VALUE"});
  for (const v1::DescribeQueueResponse::Setting& setting : queue.settings()) {
    if (!setting.is_default()) table.Add({setting.name(), setting.value()});
  }
  return table.rows() == 0 ? "" : "\n" + table.ToString(color);
}

Json WorkerJson(const v1::QueueWorker& worker) {
  Json partitions = Json::array();
  for (const v1::QueueWorker::Assigned& one : worker.assignment()) {
    for (const int32_t partition : one.partitions()) {
      partitions.push_back({{"topic", one.topic()}, {"partition", partition}});
    }
  }
  return {{"worker", worker.worker_id()},
          {"client", worker.client_id()},
          {"host", worker.client_host()},
          {"partitions", std::move(partitions)}};
}

}  // namespace

std::string QueuesTable(const v1::ListQueuesResponse& list, bool color) {
  BacklogTable table({"QUEUE", "TOPICS", "WORKERS"});
  for (const v1::ListQueuesResponse::Entry& queue : list.queues()) {
    table.Add({queue.queue(), Joined(TopicsOfQueue(queue), ","), queue.workers()},
              SumOf(queue.topics()));
  }
  return table.ToString(color);
}

std::string QueueTables(const v1::DescribeQueueResponse& queue, bool color) {
  BacklogTable table({"TOPIC", "PARTITION", "START", "END"});
  for (const v1::QueueBacklog& one : queue.partitions()) {
    table.Add({one.topic(), one.partition(), one.start_offset(), one.end_offset()}, one);
  }
  return table.ToString(color) + WorkersTable(queue, color) + QueueSettingsTable(queue, color);
}

std::string HindranceSentence(const v1::QueueBacklog& partition) {
  if (partition.hindrance() == v1::QueueBacklog::NONE) return "";
  return Shown({partition.topic(), partition.partition()}) + " is held up (" +
         HindranceName(partition) + "): " + Sentence(partition.hindrance_detail());
}

std::vector<std::string> QueueWarnings(const v1::ListQueuesResponse& list) {
  Backlogs all;
  for (const v1::ListQueuesResponse::Entry& queue : list.queues()) all.MergeFrom(queue.topics());
  const v1::QueueBacklog sum = SumOf(all);
  std::vector<std::string> warnings;
  if (sum.hindrance() != v1::QueueBacklog::NONE) {
    warnings.emplace_back("a queue has a HINDRANCE; `jangada queue describe` says where and why");
  }
  if (sum.lost_total() > 0) warnings.emplace_back(kLostFromQueue);
  return warnings;
}

std::vector<std::string> QueueWarnings(const v1::DescribeQueueResponse& queue) {
  std::vector<std::string> warnings;
  for (const v1::QueueBacklog& one : queue.partitions()) {
    if (one.hindrance() != v1::QueueBacklog::NONE) warnings.push_back(HindranceSentence(one));
    if (one.held_back() > 0 && one.waiting() == 0) {
      warnings.push_back(Shown({one.topic(), one.partition()}) +
                         " has records that wait behind an open transaction; `jangada transaction "
                         "list` names it");
    }
    if (one.delay_exceeds_retention()) {
      warnings.push_back(Shown({one.topic(), one.partition()}) +
                         " has a delayed record that retention is going to remove before it is "
                         "due; raise retention.ms");
    }
  }
  if (SumOf(queue.partitions()).lost_total() > 0) warnings.emplace_back(kLostFromQueue);
  return warnings;
}

std::string QueuesJson(const v1::ListQueuesResponse& list) {
  Json queues = Json::array();
  for (const v1::ListQueuesResponse::Entry& queue : list.queues()) {
    queues.push_back(WithBacklog({{"queue", queue.queue()},
                                  {"topics", TopicsOfQueue(queue)},
                                  {"workers", queue.workers()},
                                  {"silent_partitions", queue.silent_partitions()}},
                                 SumOf(queue.topics())));
  }
  return json::Document({{"queues", std::move(queues)}});
}

std::string QueuesShape() {
  return std::string(R"({"queues": [{"queue": "string", "topics": ["string"], "workers": "integer",
  "silent_partitions": "integer",
  )") + kBacklogShape +
         "}]}";
}

std::string QueueJson(const std::string& name, const v1::DescribeQueueResponse& queue) {
  Json document = WithBacklog({{"queue", name}}, SumOf(queue.partitions()));
  for (const char* list : {"partitions", "silent_partitions", "workers"}) {
    document[list] = Json::array();
  }
  for (const char* map : {"settings", "defaults"}) document[map] = Json::object();
  for (const v1::QueueBacklog& one : queue.partitions()) {
    Json partition = WithBacklog({{"topic", one.topic()},
                                  {"partition", one.partition()},
                                  {"start", one.start_offset()},
                                  {"end", one.end_offset()}},
                                 one);
    partition["hindrance_detail"] = json::TextOrNull(one.hindrance_detail());
    document["partitions"].push_back(std::move(partition));
  }
  for (const v1::PartitionId& one : queue.silent_partitions()) {
    document["silent_partitions"].push_back(
        {{"topic", one.topic()}, {"partition", one.partition()}});
  }
  for (const v1::QueueWorker& worker : queue.workers()) {
    document["workers"].push_back(WorkerJson(worker));
  }
  for (const v1::DescribeQueueResponse::Setting& setting : queue.settings()) {
    document[setting.is_default() ? "defaults" : "settings"][setting.name()] = setting.value();
  }
  return json::Document(document);
}

std::string QueueShape() {
  return std::string(R"({"queue": "string",
  )") + kBacklogShape +
         R"(,
 "partitions": [{"topic": "string", "partition": "integer", "start": "integer", "end": "integer",
  )" + kBacklogShape +
         R"(,
  "hindrance_detail": "string|null"}],
 "silent_partitions": [{"topic": "string", "partition": "integer"}],
 "workers": [{"worker": "string", "client": "string", "host": "string",
              "partitions": [{"topic": "string", "partition": "integer"}]}],
 "settings": {"*": "string"}, "defaults": {"*": "string"}})";
}

}  // namespace jangada::client
