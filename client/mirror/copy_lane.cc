#include "client/mirror/copy_lane.h"

#include <algorithm>
#include <map>
#include <string>

#include "client/mirror/records.h"

namespace jangada::client::mirror {
namespace {

/// All lanes together fetch this much at a time, within the bounds for one.
constexpr int32_t kAllFetchBytes = 24 << 20;
constexpr int32_t kLeastFetchBytes = 1 << 20;
constexpr int32_t kMostFetchBytes = 4 << 20;
constexpr int32_t kFetchWaitMs = 500;

constexpr size_t kMostImportBytes = 8 << 20;  // unless one partition has more
constexpr int kMostImportParts = 5'000;
/// So many partitions are compared in one round, and the others are copied in between.
constexpr size_t kResumedAtOnce = 500;

constexpr int64_t kIdlePauseUs = 50'000;
/// Each fetch names all partitions, so a round that brought little is followed by a pause.
constexpr size_t kLittleBytes = 256 << 10;
constexpr int64_t kLeastPauseUs = 2'000;
constexpr int64_t kPausePerPartitionUs = 50;

/// An import may wait for those of other nodes, and the node must not take it for newer than it is.
void AddToAges(int64_t waited_ms, ImportPart& part) {
  if (!part.has_report()) return;
  v1::ImportRequest::Report& report = *part.mutable_report();
  if (report.has_complete_ago_ms())
    report.set_complete_ago_ms(report.complete_ago_ms() + waited_ms);
  if (report.has_offsets_ago_ms()) report.set_offsets_ago_ms(report.offsets_ago_ms() + waited_ms);
}

}  // namespace

void CopyLane::Run() {
  for (int64_t pause_us = 0; parts_.stop.Pause(pause_us);) {
    Taken taken = parts_.table.Take(broker_, lane_);
    pause_us = kIdlePauseUs;
    if (taken.empty()) continue;
    const size_t bytes = CopyOnce(taken);
    ConfirmDivergences(taken);
    parts_.table.GiveBack(taken);
    pause_us = bytes > kLittleBytes ? 0 : kLeastPauseUs + std::ssize(taken) * kPausePerPartitionUs;
  }
}

size_t CopyLane::CopyOnce(Taken& taken) {
  std::map<int32_t, HostPort> brokers = parts_.table.brokers();
  const auto lanes =
      static_cast<int32_t>(std::max<size_t>(brokers.size(), 1)) * CopyTable::kLanesPerBroker;
  fetch_bytes_ = std::clamp(kAllFetchBytes / lanes, kLeastFetchBytes, kMostFetchBytes);
  source_.UseBrokers(std::move(brokers));
  if (const Result<SourceConnection*> reached = source_.Broker(broker_); !reached.ok()) {
    for (const TakenPartition& one : taken) Fail(one, reached.error());
    return 0;
  }
  const auto where_of = [](const TakenPartition& one) -> const TopicPartition& {
    return one.copy->where();
  };
  std::ranges::rotate(taken, std::ranges::lower_bound(taken, first_, {}, where_of));
  Resume(taken);
  std::vector<const TakenPartition*> fetched;
  std::vector<SourcePlace> places;
  for (const TakenPartition& one : taken) {
    if (one.copy->MustResume() || !one.copy->IsDue(SteadyUs())) continue;
    fetched.push_back(&one);
    places.push_back(one.Place());
  }
  const int64_t asked_us = SteadyUs();
  auto pieces =
      source_.Fetch(places, {fetch_bytes_, fetched.size() < taken.size() ? 0 : kFetchWaitMs});
  const int64_t now_us = SteadyUs();
  if (!places.empty()) first_ = places[FirstOfNextFetch(places, pieces)].where;
  Imports imports;
  size_t bytes = 0;
  for (size_t i = 0; i < pieces.size(); ++i) {
    if (!pieces[i].ok()) {
      if (pieces[i].error().code != ErrorCode::kThrottled) Fail(*fetched[i], pieces[i].error());
      continue;
    }
    std::optional<ImportPart> part = fetched[i]->copy->OnFetched(*pieces[i], asked_us, now_us);
    if (!part) continue;
    bytes += part->batches().size();
    imports.emplace_back(fetched[i], *std::move(part));
  }
  pieces.clear();
  const std::vector<ImportAnswer> answers = Send(imports);
  for (size_t i = 0; i < answers.size(); ++i) {
    const TakenPartition& one = *imports[i].first;
    answers[i].ok() ? one.copy->OnImported(*answers[i], SteadyUs()) : Fail(one, answers[i].error());
  }
  return bytes;
}

void CopyLane::Resume(const Taken& taken) {
  Imports probes;
  std::vector<SourcePlace> places;
  for (const TakenPartition& one : taken) {
    if (!one.copy->MustResume() || probes.size() == kResumedAtOnce) continue;
    probes.emplace_back(&one, ProbeOf(one.copy->where(), one.copy->topic().mirror_id));
    places.push_back(one.Place());
  }
  const std::vector<ImportAnswer> copies = Send(probes);
  const std::vector<Result<int64_t>> starts = source_.ListOffsets(places, Bound::kStart);
  const std::vector<Result<int64_t>> ends = source_.ListOffsets(places, Bound::kEnd);
  const auto ends_of = [&](size_t i) -> Result<PartitionCopy::Ends> {
    if (!copies[i].ok()) return copies[i].error();
    // Its source may be its own standby now, which lags and has not diverged.
    if (copies[i]->state().generation() > probes[i].first->copy->topic().generation)
      return Error{ErrorCode::kUnavailable, "the topic was promoted and demoted meanwhile"};
    if (!starts[i].ok()) return starts[i].error();
    if (!ends[i].ok()) return ends[i].error();
    if (parts_.stop.requested()) return Error{ErrorCode::kShuttingDown, "stopped"};
    TRY_ASSIGN(std::optional<Record> last, LastRecordOf(places[i].where, copies[i]->state()));
    return PartitionCopy::Ends{copies[i]->state(), std::move(last), *starts[i], *ends[i],
                               parts_.target.DateMs()};
  };
  for (size_t i = 0; i < probes.size(); ++i) {
    const Result<PartitionCopy::Ends> found = ends_of(i);
    found.ok() ? probes[i].first->copy->Resume(*found) : Fail(*probes[i].first, found.error());
  }
}

void CopyLane::ConfirmDivergences(const Taken& taken) {
  std::vector<PartitionCopy*> copies;
  std::vector<SourcePlace> places;
  for (const TakenPartition& one : taken) {
    if (!one.copy->MustConfirmLeader()) continue;
    copies.push_back(one.copy.get());
    places.push_back(one.Place());
  }
  const std::vector<Status> confirmed = source_.ConfirmLeaders(parts_.topics, places);
  for (size_t i = 0; i < copies.size(); ++i) {
    copies[i]->OnLeaderConfirmed(confirmed[i], SteadyUs());
    if (!confirmed[i].ok()) parts_.table.WantLeaders();
  }
}

Result<std::optional<Record>> CopyLane::LastRecordOf(const TopicPartition& where,
                                                     const v1::MirrorPartition& copy) const {
  const int64_t offset = copy.records_end_offset() - 1;
  if (offset < copy.start_offset()) return std::optional<Record>();
  TRY_ASSIGN(const CommittedPiece piece, parts_.target.Fetch(where, offset, /*max_bytes=*/1));
  if (piece.batches.empty()) return std::optional<Record>();
  TRY_ASSIGN(std::vector<Record> records, RecordsOf(piece.batches.front()));
  const auto last = std::ranges::find(records, offset, &Record::offset);
  return last == records.end() ? std::optional<Record>() : std::move(*last);
}

std::vector<ImportAnswer> CopyLane::Send(Imports& imports) const {
  std::vector<ImportAnswer> answers(imports.size(), v1::ImportResponse::Partition());
  const int64_t began_us = SteadyUs();
  std::map<std::string, std::vector<size_t>> by_node;
  for (size_t i = 0; i < imports.size(); ++i) by_node[imports[i].first->node].push_back(i);
  for (const auto& [node, places] : by_node) {
    for (auto next = places.begin(); next != places.end();) {
      const auto first = next;
      v1::ImportRequest request;
      for (size_t bytes = 0; next != places.end() && request.partitions_size() < kMostImportParts;
           ++next) {
        ImportPart& part = imports[*next].second;
        bytes += part.ByteSizeLong();
        if (bytes > kMostImportBytes && next != first) break;
        AddToAges((SteadyUs() - began_us) / 1000, part);
        *request.add_partitions() = std::move(part);
      }
      auto place = first;
      for (ImportAnswer& answer : parts_.target.Import(node, request))
        answers[*place++] = std::move(answer);
    }
  }
  return answers;
}

void CopyLane::Fail(const TakenPartition& partition, const Error& error) const {
  partition.copy->Fail(error, SteadyUs());
  parts_.table.WantLeaders();
}

}  // namespace jangada::client::mirror
