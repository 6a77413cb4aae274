// Preview.AlterTopicConfigs: estimates what new settings would delete. Age is counted by the
// leaders' time indexes, and size as if all records of a partition were equally large.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "base/quantity_text.h"
#include "server/broker/config_admin.h"
#include "server/broker/queue_broker.h"
#include "server/cluster/topic_config.h"
#include "server/grpc/admin/admin_service.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/preview/preview_service.h"

namespace jangada::server::grpc_api {
namespace {

using SettingChanges = std::map<std::string, std::optional<std::string>>;

/// How a change of settings affects what a topic keeps.
struct Tightening {
  // Each limit if it is lower than before, and else -1.
  int64_t ms = -1;
  int64_t bytes = -1;
  bool starts_compaction = false;
  bool is_tiered = false;  // its replicas lack the records that are only in the bucket

  bool has_limit() const { return ms >= 0 || bytes >= 0; }
  /// "the last 7d", "1 GiB a partition", or both.
  std::string LimitsText() const {
    std::vector<std::string> parts;
    if (ms >= 0) parts.push_back("the last " + DurationText(ms));
    if (bytes >= 0) parts.push_back(BytesText(bytes) + " a partition");
    return Joined(parts, " and ");
  }
};

/// A value that is not valid changes nothing, since the controller refuses it.
Result<Tightening> TighteningOf(const TopicInfo& topic, const SettingChanges& changes) {
  std::map<std::string, std::string> configs = ValidOverrides(topic.configs);
  TRY_ASSIGN(const TopicConfig before, ParseTopicConfig(configs));
  for (const auto& [key, value] : changes) {
    if (!value) configs.erase(key);
    if (value && ValidateTopicConfig(key, *value).ok()) configs[key] = *value;
  }
  TRY_ASSIGN(const TopicConfig after, ParseTopicConfig(configs));
  const auto if_lower = [](int64_t next, int64_t now) { return now < 0 || next < now ? next : -1; };
  // A topic that awaits compaction goes on waiting if it gets the same policy again.
  const CleanupPolicy policy = CleanupPolicyOf(configs);
  return Tightening{.ms = if_lower(after.retention_ms, before.retention_ms),
                    .bytes = if_lower(after.retention_bytes, before.retention_bytes),
                    .starts_compaction = !topic.compacts && policy.compacts &&
                                         policy != CleanupPolicyOf(topic.configs),
                    .is_tiered = before.tiers};
}

/// The option topics.default_retention_ms, if it is set and applies to the topic.
Result<std::optional<int64_t>> DefaultRetentionOf(const TopicInfo& topic,
                                                  const ConfigAdmin* admin) {
  if (admin == nullptr || topic.kind != TopicKind::kRecords) return std::optional<int64_t>();
  TRY(admin->CheckCurrent());
  for (const auto& [option, source] : admin->DynamicOptions()) {
    if (option.key == "topics.default_retention_ms") return ParseInteger(option.value);
  }
  return std::optional<int64_t>();
}

class LossEstimate : public std::enable_shared_from_this<LossEstimate> {
 public:
  LossEstimate(UnaryCall* call, std::shared_ptr<const TopicInfo> topic, const Tightening& change,
               v1::PreviewAlterTopicConfigsResponse* response)
      : call_(call), topic_(std::move(topic)), change_(change), response_(response) {}

  void Begin(Result<std::vector<PartitionEnds>> ends) {
    if (!ends.ok()) {
      WarnOfCompaction("its records");
      return change_.has_limit() ? FinishWithoutCount() : call_->Answer();
    }
    ends_ = *std::move(ends);
    for (const PartitionEnds& one : ends_) records_ += OffsetCount(one);
    if (records_ == 0) return call_->Answer();
    WarnOfCompaction("its " + Counted(records_, "record"));
    if (!change_.has_limit()) return call_->Answer();
    AskPartitionsAndNodes();
  }

 private:
  void WarnOfCompaction(const std::string& its_records) {
    if (!change_.starts_compaction) return;
    AddWarning(response_, v1::ChangeWarning::COMPACTION_STARTS,
               "Topic " + topic_->name + " would keep only the last of " + its_records +
                   " for each key, permanently, and refuse records without a key.");
  }

  void AskPartitionsAndNodes() {
    const auto self = shared_from_this();
    const bool needs_sizes = change_.bytes >= 0 && !change_.is_tiered;
    const std::vector<NodeId> nodes =
        needs_sizes ? call_->broker().LiveNodes() : std::vector<NodeId>();
    expired_.resize(ends_.size(), 0);
    sizes_.resize(nodes.size());
    // One more than there are answers, so that the call outlives the loops.
    const auto latch = std::make_shared<Latch>(static_cast<int>(ends_.size() + nodes.size()) + 1,
                                               [self] { RunAfter(0, [self] { self->Count(); }); });
    for (size_t i = 0; i < ends_.size(); ++i) CountExpired(i, latch);
    for (size_t i = 0; i < nodes.size(); ++i) AskForSizes(nodes[i], &sizes_[i], latch);
    latch->Done();
  }

  void CountExpired(size_t partition, const std::shared_ptr<Latch>& latch) {
    if (change_.ms < 0 || OffsetCount(ends_[partition]) == 0) return latch->Done();
    const int64_t oldest_kept_ms =
        std::max<int64_t>(call_->broker().DateMs() + kExpiresSoonMs - change_.ms, 0);
    // Retention does not stop at an open transaction.
    call_->forwarding().ListOffset({topic_->name, static_cast<int32_t>(partition)}, oldest_kept_ms,
                                   v1::ISOLATION_READ_UNCOMMITTED, ScopeOfNode(*call_),
                                   [this, partition, latch](const Result<ListedOffset>& kept) {
                                     const PartitionEnds& ends = ends_[partition];
                                     if (kept.ok()) {
                                       const int64_t end =
                                           kept->offset < 0 ? ends.latest.offset : kept->offset;
                                       expired_[partition] = end - ends.earliest.offset;
                                     } else {
                                       expired_[partition].reset();
                                     }
                                     latch->Done();
                                   });
  }

  void AskForSizes(NodeId node, std::map<int32_t, int64_t>* sizes,
                   const std::shared_ptr<Latch>& latch) {
    call_->forwarding().ListReplicasAt(
        node, ScopeOfNode(*call_),
        [this, sizes, latch](const Result<std::vector<LogDirView::Replica>>& replicas) {
          if (!replicas.ok()) return latch->Done();
          for (const LogDirView::Replica& one : *replicas) {
            if (one.where.topic == topic_->name) (*sizes)[one.where.partition] = one.bytes;
          }
          latch->Done();
        });
  }

  /// By its largest replica. nullopt: no node has reported one.
  std::optional<int64_t> RecordsBeyondSize(size_t partition) const {
    if (change_.bytes < 0) return 0;
    int64_t bytes = -1;
    for (const std::map<int32_t, int64_t>& of_node : sizes_) {
      const auto found = of_node.find(static_cast<int32_t>(partition));
      if (found != of_node.end()) bytes = std::max(bytes, found->second);
    }
    if (bytes < 0) return std::nullopt;
    if (bytes <= change_.bytes) return 0;
    const double share = static_cast<double>(bytes - change_.bytes) / static_cast<double>(bytes);
    return static_cast<int64_t>(
        std::ceil(share * static_cast<double>(OffsetCount(ends_[partition]))));
  }

  void Count() {
    int64_t lost = 0;
    bool is_upper_bound = false;
    for (size_t i = 0; i < ends_.size(); ++i) {
      const std::optional<int64_t> expired = expired_[i];
      if (!expired) return FinishWithoutCount();
      const int64_t records = OffsetCount(ends_[i]);
      const std::optional<int64_t> beyond = RecordsBeyondSize(i);
      if (!beyond && *expired < records) is_upper_bound = true;
      lost += std::min(std::max(*expired, beyond.value_or(records)), records);
    }
    if (lost == 0) return FinishWithDelayedJobs();
    WarnOfLoss((is_upper_bound ? "up to " : "about ") + Grouped(lost) + " of its " +
               Counted(records_, "record"))
        ->set_records(lost);
    call_->Answer();
  }

  std::string WouldKeep() const {
    return "Topic " + topic_->name + " would keep only " + change_.LimitsText();
  }

  v1::ChangeWarning* WarnOfLoss(const std::string& how_many) {
    return AddWarning(response_, v1::ChangeWarning::RECORDS_DELETED,
                      WouldKeep() + ", and delete " + how_many + " permanently.");
  }

  void FinishWithoutCount() {
    WarnOfLoss("an unknown number of its records");
    call_->Answer();
  }

  /// A delayed job was accepted because it is due within the present retention. Partitions do not
  /// report the due dates, so any shorter retention may be too short. A new job counts as waiting
  /// until a worker has asked for it, even if it is delayed.
  void FinishWithDelayedJobs() {
    if (change_.ms < 0 || call_->broker().metadata()->queues == nullptr) return call_->Answer();
    call_->broker().queues().Survey({}, [self = shared_from_this()](const QueueSurvey& survey) {
      int64_t jobs = 0;
      for (const QueueBacklog& backlog : survey.backlogs) {
        if (backlog.topic == self->topic_->name) jobs += backlog.waiting + backlog.delayed;
      }
      if (jobs > 0) {
        AddWarning(self->response_, v1::ChangeWarning::DELAYED_JOBS_EXPIRE,
                   self->WouldKeep() + ", which deletes those of its " +
                       Counted(jobs, "waiting or delayed job") + " that are due later than that.");
      }
      self->call_->Answer();
    });
  }

  UnaryCall* const call_;
  const std::shared_ptr<const TopicInfo> topic_;
  const Tightening change_;
  v1::PreviewAlterTopicConfigsResponse* const response_;
  std::vector<PartitionEnds> ends_;
  int64_t records_ = 0;
  // Each answer is written to an element of its own, so there is no lock.
  std::vector<std::optional<int64_t>> expired_;    // by partition; nullopt: it did not answer
  std::vector<std::map<int32_t, int64_t>> sizes_;  // of each node, the bytes by partition
};

Result<Tightening> PreviewSettings(const TopicInfo& topic,
                                   const v1::AlterTopicConfigsRequest& change,
                                   const ConfigAdmin* admin,
                                   v1::PreviewAlterTopicConfigsResponse* response) {
  const Result<std::optional<int64_t>> known = DefaultRetentionOf(topic, admin);
  const std::optional<int64_t> default_ms = known.ok() ? *known : std::nullopt;
  if (default_ms) response->set_default_retention_ms(*default_ms);
  if (change.set().empty() && change.reset().empty()) return Tightening();
  TRY_ASSIGN(SettingChanges changes, ConfigChangesFrom(change));
  TRY(CheckMaxMessageBytes(change.set(), &topic));
  const auto retention = changes.find("retention.ms");
  if (retention != changes.end() && !retention->second) {
    if (!known.ok()) return known.error();
    if (default_ms) retention->second = std::to_string(*default_ms);
  }
  return TighteningOf(topic, changes);
}

}  // namespace

void ServePreviewAlterTopicConfigs(UnaryCall* call,
                                   const v1::PreviewAlterTopicConfigsRequest* request,
                                   v1::PreviewAlterTopicConfigsResponse* response) {
  const auto begin = [call, request, response](const std::shared_ptr<const TopicInfo>& topic) {
    const Result<Tightening> change =
        PreviewSettings(*topic, request->change(), call->options().config_admin, response);
    if (!change.ok()) return call->Fail(change.error());
    if (!change->has_limit() && !change->starts_compaction) return call->Answer();
    ListTopicEnds(
        call, *topic,
        [estimate = std::make_shared<LossEstimate>(call, topic, *change, response)](
            Result<std::vector<PartitionEnds>> ends) { estimate->Begin(std::move(ends)); });
  };
  WithTopic(call, request->change().topic(), begin);
}

}  // namespace jangada::server::grpc_api
