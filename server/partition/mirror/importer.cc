#include "server/partition/mirror/importer.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "base/log.h"
#include "server/partition/holes.h"

namespace jangada::server {
namespace {

/// One import proposes no more, so that the shard's turn stays short.
constexpr size_t kMostImportedEntries = 8'192;
constexpr int64_t kRememberSkippedUs = 3'600'000'000;
/// While reports come this often, a copy that has reached the source's end has no lag.
constexpr int64_t kFreshReportMs = 15'000;
/// The date of a compacted copy is logged this many times within delete.retention.ms, and once in
/// kLeastDateIntervalMs at most.
constexpr int64_t kDatesPerRetention = 4;
constexpr int64_t kLeastDateIntervalMs = 10'000;

Error ImportInterrupted() {
  return {ErrorCode::kTimeout, "the partition's leader changed during the import; ask for its end"};
}

}  // namespace

void Importer::Import(ImportRequest request, Done done) {
  if (const Status may = CheckMayImport(request); !may.ok()) return done(may.error());
  if (request.report && !request.report->stop_reason.empty())
    NoteReport(*request.report, core_.context().DateMs());
  if (request.divergence) return NoteDivergence(*request.divergence, std::move(done));
  if (request.verified_end > 0) return NoteVerified(request.verified_end, std::move(done));
  if (request.expected_end != core_.replica().next_offset()) {
    return done(ImportResult{.accepted = false, .state = View()});
  }
  if (const Status noted = NoteMissedTombstones(request); !noted.ok()) return done(noted.error());
  // A process that does not know of the kept records passes the source's start on.
  if (request.kept_end == 0 && request.start_offset <= state_.mirror().kept_end)
    request.start_offset = 0;
  if (const Status noted = NoteKeptRecords(request.kept_end); !noted.ok())
    return done(noted.error());
  Append(std::move(request), std::move(done));
}

Status Importer::CheckMayImport(const ImportRequest& request) {
  TRY_ASSIGN(const bool is_mirror, fence_.IsMirror());
  const std::string& topic = core_.where().topic;
  if (!is_mirror) {
    return Error{ErrorCode::kFailedPrecondition, "topic '" + topic + "' was promoted"};
  }
  if (request.expected_end >= 0 && state_.mirror().diverged_at >= 0) {
    return Error{ErrorCode::kFailedPrecondition, DivergedReason(state_.mirror().diverged_at)};
  }
  if (request.end_offset <= request.expected_end) return {};
  if (!state_.transactions().all().empty()) {
    return Error{ErrorCode::kUnavailable,
                 "a transaction from before the demotion of '" + topic + "' is still open"};
  }
  if (!core_.context().store.usage().accepts_produce) {
    return Error{ErrorCode::kDiskFull, "the leader's disk is full; give the node more space"};
  }
  return {};
}

// ---- appending ----

std::vector<raft::Entry> Importer::EntriesOf(const ImportRequest& request) const {
  std::vector<raft::Entry> entries;
  int64_t next = request.expected_end;
  const auto add_hole_to = [&](int64_t offset) {
    while (next < offset && entries.size() < kMostImportedEntries) {
      const int32_t offsets = OffsetsOfHoleEntry(offset - next);
      entries.push_back({.record_count = offsets, .payload = storage::ImportedHole(offsets)});
      next += offsets;
    }
    return entries.size() < kMostImportedEntries;
  };
  int64_t newest_ms = core_.context().DateMs();
  for (const storage::ImportedBatch& batch : request.batches) {
    if (!add_hole_to(batch.base_offset)) return entries;
    const std::string_view bytes = batch.bytes.view();
    entries.push_back({.record_count = batch.offsets,
                       .payload = batch.bytes,
                       .payload_crc = storage::CrcOfValidBatch(bytes)});
    next += batch.offsets;
    newest_ms = storage::ReadBatchHeader(bytes)->max_timestamp_ms;
  }
  const bool ends_with_hole = request.end_offset > std::max(next, request.start_offset);
  if (add_hole_to(request.end_offset - (ends_with_hole ? 1 : 0)) && ends_with_hole) {
    entries.push_back(EndOfHole(newest_ms));  // with that date, so that retention is not put off
  }
  return entries;
}

/// The entries commit in their order, so the outcome of the last one is the import's.
void Importer::Append(ImportRequest request, Done done) {
  const std::vector<raft::Entry> entries = EntriesOf(request);
  request.batches.clear();
  const int64_t asked_ms = core_.context().DateMs();
  if (entries.empty()) return OnAppended(request, asked_ms, std::move(done));
  struct Flight {
    ImportRequest request;
    Done done;
    size_t under_way = 0;
  };
  const auto flight = std::make_shared<Flight>(Flight{std::move(request), std::move(done)});
  const auto on_applied = [this, lifetime = lifetime_.watch(), flight,
                           asked_ms](const Result<Proposed>& applied) {
    if (!flight->done || (applied.ok() && --flight->under_way > 0)) return;
    Done answer = std::exchange(flight->done, nullptr);
    if (!applied.ok() || lifetime.has_ended()) return answer(ImportInterrupted());
    OnAppended(flight->request, asked_ms, std::move(answer));
  };
  for (const raft::Entry& entry : entries) {
    const Status proposed =
        core_.replica().TryAppend(raft::EntryType::kRecords, entry.payload, entry.record_count,
                                  on_applied, /*deadline_us=*/0, entry.payload_crc);
    if (!proposed.ok()) {
      if (flight->under_way == 0) std::exchange(flight->done, nullptr)(proposed.error());
      return;
    }
    ++flight->under_way;
  }
}

void Importer::OnAppended(const ImportRequest& request, int64_t asked_ms, Done done) {
  const int64_t start = std::min(request.start_offset, state_.high_watermark());
  const int64_t source_start = std::max(start, std::min(request.kept_end, state_.high_watermark()));
  if (request.expected_end > 0 && source_start > request.expected_end) {
    log::Warn(
        "the source deleted offsets before they were mirrored topic={} partition={} from={} to={}",
        core_.where().topic, core_.where().partition, request.expected_end, source_start);
    skipped_offsets_ = View().skipped_offsets + source_start - request.expected_end;
    skipped_us_ = core_.executor().NowUs();
  }
  if (request.report) {
    NoteReport(*request.report, asked_ms);
    if (request.report->complete_ago_ms && state_.high_watermark() >= request.end_offset) {
      NoteComplete(asked_ms - *request.report->complete_ago_ms);
    }
  }
  if (start <= state_.log_start_offset() || !core_.is_mirror()) {
    return done(ImportResult{.accepted = true, .state = View()});
  }
  trimmer_.ProposeTrim(start, [this, lifetime = lifetime_.watch(),
                               done = std::move(done)](const Result<int64_t>& trimmed) mutable {
    if (!trimmed.ok() || lifetime.has_ended()) return done(ImportInterrupted());
    done(ImportResult{.accepted = true, .state = View()});
  });
}

// ---- records that the source may have lost ----

/// The doubt is logged before any new record. Once the source and the copy share records again, a
/// mirroring process that starts could not tell the loss from a trim.
Status Importer::NoteKeptRecords(int64_t end) {
  if (end <= std::max(state_.mirror().kept_end, state_.log_start_offset())) return {};
  log::Warn("the mirror keeps records that its source lacks topic={} partition={} from={} to={}",
            core_.where().topic, core_.where().partition, state_.log_start_offset(), end);
  return core_.replica().TryAppend(raft::EntryType::kCommand, EncodeCommand(KeepRecords{end}), 0,
                                   [](const Result<Proposed>&) {});
}

// ---- tombstones that the source has removed ----

int64_t Importer::CompleteMs() const {
  return std::max(complete_ms_, fence_.proposed().complete_ms);
}

/// The source keeps a tombstone for delete.retention.ms. If the copy was behind for longer, a gap
/// may have held one, and its key would live on here. The doubt is logged before the records.
Status Importer::NoteMissedTombstones(const ImportRequest& request) {
  if (!core_.config().compacts) return {};
  MirrorCommand command = fence_.proposed();
  const int64_t now_ms = core_.context().DateMs();
  if (state_.records_end_offset() <= std::max(state_.log_start_offset(), request.start_offset)) {
    if (request.batches.empty()) return {};
    command.complete_ms = now_ms;  // no key is here yet that could have been deleted
  } else if (request.report && request.report->has_gaps &&
             now_ms - CompleteMs() > core_.config().delete_retention_ms) {
    command.unverified_end = request.end_offset;
  }
  return command == fence_.proposed() ? Status() : fence_.Propose(command);
}

void Importer::NoteComplete(int64_t date_ms) {
  complete_ms_ = std::max(complete_ms_, date_ms);
  MirrorCommand command = fence_.proposed();
  const int64_t interval_ms =
      std::max(core_.config().delete_retention_ms / kDatesPerRetention, kLeastDateIntervalMs);
  if (!core_.config().compacts || complete_ms_ - command.complete_ms < interval_ms) return;
  command.complete_ms = complete_ms_;
  std::ignore = fence_.Propose(command);  // the next report tries again
}

void Importer::NoteVerified(int64_t verified_end, Done done) {
  MirrorCommand command = fence_.proposed();
  if (command.unverified_end == 0 || command.unverified_end > verified_end) {
    return done(ImportResult{.accepted = false, .state = View()});
  }
  command.unverified_end = 0;
  AnswerOnceApplied([&](auto applied) { return fence_.Propose(command, std::move(applied)); },
                    std::move(done));
}

// ---- a source that has diverged ----

/// The source may compact or trim the records that show it, so no later comparison need find it.
void Importer::NoteDivergence(const Divergence& divergence, Done done) {
  if (state_.mirror().diverged_at >= 0 || divergence.generation != fence_.proposed().generation) {
    return done(ImportResult{.accepted = false, .state = View()});
  }
  log::Warn("the mirror has diverged from its source topic={} partition={} offset={}",
            core_.where().topic, core_.where().partition, divergence.offset);
  AnswerOnceApplied(
      [&](auto applied) {
        return core_.replica().TryAppend(raft::EntryType::kCommand, EncodeCommand(divergence), 0,
                                         std::move(applied));
      },
      std::move(done));
}

void Importer::AnswerOnceApplied(const std::function<Status(Callback<Result<Proposed>>)>& propose,
                                 Done done) {
  const auto answer = std::make_shared<Done>(std::move(done));
  const Status proposed =
      propose([this, lifetime = lifetime_.watch(), answer](const Result<Proposed>& applied) {
        if (!applied.ok() || lifetime.has_ended()) return (*answer)(ImportInterrupted());
        (*answer)(ImportResult{.accepted = false, .state = View()});
      });
  if (!proposed.ok()) (*answer)(proposed.error());
}

// ---- what can be seen ----

void Importer::NoteReport(const SourceReport& report, int64_t heard_ms) {
  heard_us_ = core_.executor().NowUs();
  stop_reason_ = report.stop_reason;
  if (stop_reason_.empty()) source_end_offset_ = report.source_end_offset;
  if (report.offsets_ago_ms) offsets_ms_ = std::max(offsets_ms_, heard_ms - *report.offsets_ago_ms);
}

MirrorView Importer::View() const {
  const int64_t now_us = core_.executor().NowUs();
  const auto age_of = [this](int64_t date_ms) {
    return date_ms < 0 ? -1 : std::max<int64_t>(core_.context().DateMs() - date_ms, 0);
  };
  MirrorView view{
      .topic = core_.where().topic,
      .partition = core_.where().partition,
      .leader_epoch = term_,
      .generation = state_.mirror().last.generation,
      .start_offset = state_.log_start_offset(),
      .end_offset = state_.high_watermark(),
      .records_end_offset = state_.records_end_offset(),
      .silent_ms = (now_us - heard_us_) / 1000,
      .stop_reason = stop_reason_,
      .skipped_offsets = now_us - skipped_us_ < kRememberSkippedUs ? skipped_offsets_ : 0,
      .needs_verify = state_.mirror().last.unverified_end > 0,
      .kept_end = state_.mirror().kept_end,
      .offsets_age_ms = age_of(offsets_ms_),
      .complete_ago_ms = age_of(complete_ms_),
      .diverged_at = state_.mirror().diverged_at};
  if (view.diverged_at >= 0 && stop_reason_.empty())
    view.stop_reason = DivergedReason(view.diverged_at);
  if (source_end_offset_ >= 0) {
    view.lag_records = std::max<int64_t>(source_end_offset_ - view.end_offset, 0);
  }
  const int64_t date_ms =
      complete_ms_ >= 0 ? complete_ms_ : state_.latest_peak().value_or(TimePeak()).timestamp_ms;
  view.lag_ms = age_of(date_ms);
  if (view.lag_records == 0 && view.silent_ms < kFreshReportMs && view.stop_reason.empty()) {
    view.lag_ms = 0;
  }
  return view;
}

}  // namespace jangada::server
