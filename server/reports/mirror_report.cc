#include "server/reports/mirror_report.h"

#include <algorithm>
#include <tuple>

#include "jangada/v1/mirror.pb.h"
#include "jangada/v1/status.pb.h"

namespace jangada::server {

void WriteMirrorView(const MirrorView& view, v1::MirrorPartition* out) {
  out->set_topic(view.topic);
  out->set_partition(view.partition);
  out->set_leader_epoch(view.leader_epoch);
  out->set_generation(view.generation);
  out->set_start_offset(view.start_offset);
  out->set_end_offset(view.end_offset);
  out->set_records_end_offset(view.records_end_offset);
  out->set_lag_records(view.lag_records);
  out->set_lag_ms(view.lag_ms);
  out->set_silent_ms(view.silent_ms);
  out->set_stop_reason(view.stop_reason);
  out->set_skipped_offsets(view.skipped_offsets);
  out->set_needs_verify(view.needs_verify);
  out->set_kept_end(view.kept_end);
  if (view.offsets_age_ms >= 0) out->set_offsets_age_ms(view.offsets_age_ms);
  if (view.complete_ago_ms >= 0) out->set_complete_ago_ms(view.complete_ago_ms);
  if (view.diverged_at >= 0) out->set_diverged_at(view.diverged_at);
}

MirrorView ReadMirrorView(const v1::MirrorPartition& in) {
  return {.topic = in.topic(),
          .partition = in.partition(),
          .leader_epoch = in.leader_epoch(),
          .generation = in.generation(),
          .start_offset = in.start_offset(),
          .end_offset = in.end_offset(),
          .records_end_offset = in.records_end_offset(),
          .lag_records = in.lag_records(),
          .lag_ms = in.lag_ms(),
          .silent_ms = in.silent_ms(),
          .stop_reason = in.stop_reason(),
          .skipped_offsets = in.skipped_offsets(),
          .needs_verify = in.needs_verify(),
          .kept_end = in.kept_end(),
          .offsets_age_ms = in.has_offsets_age_ms() ? in.offsets_age_ms() : -1,
          .complete_ago_ms = in.has_complete_ago_ms() ? in.complete_ago_ms() : -1,
          .diverged_at = in.has_diverged_at() ? in.diverged_at() : -1};
}

void WriteMirrorSum(const MirrorSum& sum, v1::MirrorSum* out) {
  out->set_topic(sum.topic);
  out->set_partitions(sum.partitions);
  out->set_has_source(sum.has_source);
  out->set_lag_records(sum.lag_records);
  out->set_lag_ms(sum.lag_ms);
  out->set_silent_partitions(sum.silent_partitions);
  out->set_silent_ms(sum.silent_ms);
  out->set_stopped_partitions(sum.stopped_partitions);
  out->set_stopped_partition(sum.stopped_partition);
  out->set_stop_reason(sum.stop_reason);
  out->set_skipped_offsets(sum.skipped_offsets);
  out->set_unverified_partitions(sum.unverified_partitions);
  out->set_unreported_partitions(sum.unreported_partitions);
  out->set_kept_offsets(sum.kept_offsets);
  if (sum.offsets_age_ms >= 0) out->set_offsets_age_ms(sum.offsets_age_ms);
}

void WriteMirrorProcess(const MirrorProcess& process, v1::MirrorProcess* out) {
  const auto write = [](const MirrorProcess::Omission& omission, v1::MirrorProcess::Omission* to) {
    to->set_name(omission.name);
    to->set_text(omission.text);
    to->set_is_fault(omission.is_fault);
  };
  out->set_id(process.id);
  for (const auto& topic : process.topics) write(topic, out->add_topics());
  for (const auto& group : process.groups) write(group, out->add_groups());
  out->set_silent_ms(process.silent_ms);
}

void AddMirrors(std::vector<MirrorSum> sums, v1::NodeReport& report) {
  constexpr size_t kMostReportedMirrors = 100;
  std::ranges::sort(sums, std::greater(), [](const MirrorSum& sum) {
    return std::tuple(sum.stopped_partitions > 0, sum.unverified_partitions > 0,
                      sum.kept_offsets > 0, sum.skipped_offsets > 0, sum.silent_partitions > 0,
                      sum.lag_ms);
  });
  report.set_more_mirrors(sums.size() > kMostReportedMirrors);
  if (report.more_mirrors()) sums.resize(kMostReportedMirrors);
  for (const MirrorSum& sum : sums) WriteMirrorSum(sum, report.add_mirrors());
}

}  // namespace jangada::server
