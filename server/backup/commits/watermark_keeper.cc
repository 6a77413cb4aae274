#include "server/backup/commits/watermark_keeper.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/troubles.h"
#include "server/backup/commits/commit_ledger.h"
#include "server/backup/commits/noted_dates.h"

namespace jangada::server::backup {
namespace {

using v1::bucket::CommitReport;

constexpr int64_t kSightingsKept = 60;

constexpr troubles::Trouble kTransactionsBehind{
    .kind = "backup_transactions_behind",
    .severity = troubles::Severity::kWarning,
    .what = "transactions that are not whole in the backup",
    .impact = "a restore would abort them and those that depend on them, and compaction waits",
    .next = "see `jangada bucket status`, and bring back partitions that have no leader"};

/// Where two nodes report a partition, one of them was replaced. What each says is true.
std::map<GroupId, LogEnd> EndsIn(const std::vector<CommitReport>& reports) {
  std::map<GroupId, LogEnd> ends;
  for (const CommitReport& report : reports) {
    for (const CommitReport::Partition& partition : report.partitions()) {
      LogEnd& end = ends[GroupId(partition.group())];
      if (partition.end_offset() < end.end_offset) continue;
      end = {partition.end_offset(), partition.stable_offset(), partition.complete_ms()};
    }
  }
  return ends;
}

/// Only a purged log is exempt: one in the trash may come back, and uploads may be switched on.
LogEnds EndsOf(const std::map<GroupId, LogEnd>& reported, const ClusterMetadata& image) {
  return [&reported, &image](GroupId group) -> std::optional<LogEnd> {
    if (group.value() >= image.next_group) return LogEnd();
    const auto topic = image.FindTopicOfGroup(group);
    if (topic == nullptr) return std::nullopt;
    if (topic->kind == TopicKind::kGroups) return LogEnd::OfOffsets();
    const auto end = reported.find(group);
    return end == reported.end() ? LogEnd() : end->second;
  };
}

/// Up to where a coordinator's commits are all kept, and the date before which it decided no other.
std::pair<CommitStamp, int64_t> KeptThrough(const CommitReport::Coordinator& coordinator,
                                            const CommitLedger& ledger, const CommitFates& fates) {
  const CommitStamp reported = ReadStamp(coordinator.through());
  const auto log = ledger.logs().find(GroupId(reported.coordinator));
  if (log == ledger.logs().end()) return {reported, coordinator.through_ms()};
  for (const auto& [place, commit] : log->second) {
    const CommitStamp& stamp = place.second;
    if (stamp > reported || !fates.at(stamp).is_dropped) continue;
    const bool is_misdated = IsFromFastClock(commit.date_ms(), coordinator.through_ms());
    return {{stamp.coordinator, stamp.term, stamp.index - 1},
            is_misdated ? 0 : std::min(coordinator.through_ms(), commit.date_ms())};
  }
  return {reported, coordinator.through_ms()};
}

}  // namespace

v1::bucket::WatermarkRequest WatermarkOf(const std::vector<CommitReport>& reports,
                                         const ClusterMetadata& image, int64_t image_ms) {
  CommitWatermark watermark{.uploaded_ms = image_ms};
  for (const CommitReport& report : reports) {
    watermark.Merge(ReadWatermark(report.watermark()));
    watermark.uploaded_ms = std::max(watermark.uploaded_ms, report.tail_ms());
  }
  CommitLedger ledger;
  for (const CommitReport& report : reports) ledger.Add(report.pending(), watermark);
  const std::map<GroupId, LogEnd> reported = EndsIn(reports);
  const CommitFates fates = ledger.Judge(EndsOf(reported, image));
  std::map<uint64_t, int64_t> whole_before_ms;  // by coordinator
  for (const CommitReport& report : reports) {
    for (const CommitReport::Coordinator& coordinator : report.coordinators()) {
      const auto [stamp, date_ms] = KeptThrough(coordinator, ledger, fates);
      watermark.through.Raise(stamp);
      whole_before_ms[stamp.coordinator] = std::max(whole_before_ms[stamp.coordinator], date_ms);
    }
  }
  v1::bucket::WatermarkRequest request;
  WriteWatermark(watermark, request.mutable_watermark());
  if (const auto coordinators = image.FindTopic(kTransactionsTopic)) {
    int64_t least_ms = std::numeric_limits<int64_t>::max();
    for (const PartitionInfo& coordinator : coordinators->partitions) {
      least_ms = std::min(least_ms, whole_before_ms[coordinator.group.value()]);
    }
    request.set_whole_before_ms(least_ms);
  }
  return request;
}

void WatermarkKeeper::OnLeaderChanged() {
  sightings_.clear();
  troubles::End(kTransactionsBehind);
}

void WatermarkKeeper::Poll() {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  if (round_.is_set() || metadata->FindTopic(kTransactionsTopic) == nullptr) return;
  Steps<v1::bucket::WatermarkRequest>()
      .Then(std::bind_front(&WatermarkKeeper::Judge, this))
      .Then(std::bind_front(&WatermarkKeeper::Publish, this))
      .Run([hold = round_.Set()](const Status&) { hold.Release(); });
}

/// Without an image nothing can be restored, and only a forced watermark is passed on.
void WatermarkKeeper::Judge(v1::bucket::WatermarkRequest& request, const Next& next) {
  const ClusterMetadataPtr image = images_.imaged_metadata();
  if (image == nullptr || context_.bucket.ownership() != bucket::Ownership::kOwner) return next();
  auto on_answers = [this, &request, next, image,
                     image_ms = images_.written_date_ms()](std::vector<NodeAnswer> answers) {
    auto judge = [image, image_ms, answers = std::move(answers)] {
      std::vector<CommitReport> reports;
      for (const NodeAnswer& answer : answers) {
        CommitReport report;
        if (answer.ParseInto(&report) && report.generation() == image->backup->generation) {
          reports.push_back(std::move(report));
        }
      }
      return WatermarkOf(reports, *image, image_ms);
    };
    RunAside(context_.workers, CallerKeyOf("watermark"), context_.executor, std::move(judge),
             [&request, next](v1::bucket::WatermarkRequest proven) {
               request = std::move(proven);
               next();
             });
  };
  context_.call_nodes({kCommitsMethod, {}}, std::move(on_answers));
}

void WatermarkKeeper::Publish(v1::bucket::WatermarkRequest& request, const Next& next) {
  const std::optional<int64_t> now_ms = context_.date.AgreedNowMs(context_.executor);
  if (!now_ms) return next();
  watermark_.Merge(ReadWatermark(request.watermark()));
  watermark_.ForgetFutureDates(*now_ms);
  request.set_date_ms(*now_ms);
  request.clear_watermark();
  WriteWatermark(watermark_, request.mutable_watermark());
  context_.call_nodes({kWatermarkMethod, Bytes(request.SerializeAsString())},
                      [this, next](const std::vector<NodeAnswer>& answers) {
                        HighestStamps pending;
                        for (const NodeAnswer& answer : answers) {
                          v1::bucket::WatermarkAnswer logs;
                          if (!answer.ParseInto(&logs)) continue;
                          watermark_.Merge(ReadWatermark(logs.watermark()));
                          pending.Merge(ReadStamps(logs.newest_commits()));
                        }
                        LimitAge(pending);
                        next();
                      });
}

void WatermarkKeeper::LimitAge(const HighestStamps& pending) {
  const int64_t now_us = context_.executor.NowUs();
  const int64_t longest_us = context_.bucket.tuning().longest_pending_ms * 1000;
  const bool is_owner = context_.bucket.ownership() != bucket::Ownership::kReader;
  while (!sightings_.empty()) {
    const Sighting& oldest = sightings_.front();
    if (!watermark_.through.CoversAll(oldest.forced.through)) {
      if (now_us - oldest.seen_us < longest_us) break;
      if (is_owner) log::Warn("the backup no longer waits for transactions that are not whole");
      watermark_.Merge(oldest.forced);
    }
    sightings_.pop_front();
  }
  const bool is_due =
      sightings_.empty() || now_us - sightings_.back().seen_us >= longest_us / kSightingsKept;
  if (is_due && !watermark_.through.CoversAll(pending)) {
    sightings_.push_back({now_us, {.through = pending, .forced_ms = context_.NowMs()}});
  }
  const int64_t behind_ms = sightings_.empty() ? 0 : (now_us - sightings_.front().seen_us) / 1000;
  if (!is_owner || behind_ms <= context_.AllowedLagMs()) return troubles::End(kTransactionsBehind);
  troubles::Note(kTransactionsBehind, std::to_string(behind_ms / 1000) + " s behind");
}

}  // namespace jangada::server::backup
