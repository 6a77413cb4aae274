#include "client/mirror/verifier.h"

#include <algorithm>

#include "client/mirror/clock.h"
#include "client/mirror/position_plan.h"
#include "client/mirror/readiness.h"

namespace jangada::client::mirror {
namespace {

constexpr int32_t kComparedBytes = 2 << 20;  // of one read
constexpr int64_t kAskSourceAgainUs = 200'000;

/// An answer without progress comes from a quota, or from a leader that is just taking over.
Result<CommittedPiece> IfItGetsOn(Result<CommittedPiece> piece, int64_t offset) {
  if (!piece.ok() || piece->next_offset > offset) return piece;
  if (!piece->obstacle.empty()) return Error{ErrorCode::kFailedPrecondition, piece->obstacle};
  return Error{ErrorCode::kUnavailable, "no records come from offset " + std::to_string(offset)};
}

template <class T>
Result<T> Patiently(int64_t patience_us, const std::function<Result<T>()>& ask) {
  const Stop never;
  for (const int64_t until_us = SteadyUs() + patience_us;; never.Pause(kAskSourceAgainUs)) {
    Result<T> answer = ask();
    if (answer.ok() || SteadyUs() > until_us) return answer;
    const ErrorCode code = answer.error().code;
    if (code != ErrorCode::kUnavailable && code != ErrorCode::kThrottled) return answer;
  }
}

}  // namespace

template <class T>
Result<T> Verifier::AskSource(const TopicPartition& where,
                              const std::function<Result<T>(SourcePlace)>& ask) {
  const Uuid id = cluster_.topics.at(where.topic).id;
  return Patiently<T>(patience_us_, [&]() -> Result<T> {
    const SourceLeader leader =
        cluster_.topics.at(where.topic).partitions.at(static_cast<size_t>(where.partition));
    Result<T> answer = ask({where, id, leader});
    if (answer.ok()) return answer;
    TRY(FollowLeaders(Brokers::kSome));
    return answer;
  });
}

Status Verifier::FollowLeaders(Brokers asked) {
  TRY_ASSIGN(const SourceCluster now, source_.Describe(topics_, asked));
  for (auto& [name, topic] : cluster_.topics) {
    int32_t partition = 0;
    for (SourceLeader& leader : topic.partitions)
      leader = now.LeaderOf(name, topic.id, partition++);
  }
  return {};
}

Result<Ends> Verifier::ConfirmedEnds() {
  bool is_first_try = true;
  return Patiently<Ends>(patience_us_, [&]() -> Result<Ends> {
    if (!std::exchange(is_first_try, false)) TRY(FollowLeaders(Brokers::kAll));
    TRY_ASSIGN(Ends ends, ReadBounds(source_, cluster_, Bound::kEnd));
    TRY(ConfirmAllLeaders(source_, topics_, cluster_));
    return ends;
  });
}

Result<int64_t> Verifier::SourceBound(const TopicPartition& where, Bound bound) {
  return AskSource<int64_t>(
      where, [&](const SourcePlace& place) { return source_.ListOffsets({place}, bound).front(); });
}

ComparedLog Verifier::SourceLog(const TopicPartition& where) {
  const auto read = [this, where](int64_t offset) {
    return AskSource<CommittedPiece>(where, [&](SourcePlace place) {
      place.offset = offset;
      Result<CommittedPiece> piece =
          IfItGetsOn(source_.Fetch({place}, {kComparedBytes, 0}).front(), offset);
      if (piece.ok() && on_read_) on_read_(piece->next_offset - offset);
      return piece;
    });
  };
  return {read, [this, where] { return SourceBound(where, Bound::kStableEnd); }};
}

ComparedLog Verifier::CopiedLog(const TopicPartition& where) const {
  const auto read = [this, where](int64_t offset) {
    return Patiently<CommittedPiece>(patience_us_, [&] {
      return IfItGetsOn(target_.Fetch(where, offset, kComparedBytes), offset);
    });
  };
  const auto end = [this, where]() -> Result<int64_t> {
    TRY_ASSIGN(const auto ends, target_.client.EndOffsets(where.topic, target_.timeout_ms));
    return ends.at(where);
  };
  return {read, end};
}

Result<Verified> Verifier::Compare(const v1::MirrorPartition& copy, int64_t source_end,
                                   bool is_compacted, int64_t from) {
  Verified verified{.where = {copy.topic(), copy.partition()},
                    .range = {.from = -1, .is_compacted = is_compacted}};
  const TopicPartition& where = verified.where;
  ComparedRange& range = verified.range;
  verified.source_end = source_end;
  verified.leader =
      cluster_.LeaderOf(where.topic, cluster_.topics.at(where.topic).id, where.partition);
  range.to = std::min(copy.end_offset(), verified.source_end);
  for (Error outrun;;) {
    TRY_ASSIGN(verified.source_start, SourceBound(where, Bound::kStart));
    const int64_t start =
        std::min(std::max({from, copy.start_offset(), verified.source_start}), range.to);
    if (std::exchange(range.from, start) == start) return outrun;
    const Result<Comparison> compared = CompareLogs(SourceLog(where), CopiedLog(where), range);
    if (compared.ok()) {
      verified.comparison = *compared;
      break;
    }
    if (compared.error().code != ErrorCode::kOffsetOutOfRange) return compared.error();
    outrun = compared.error();
  }
  if (verified.comparison.first_difference < 0 && copy.end_offset() > verified.source_end) {
    verified.comparison.first_difference = verified.source_end;
    verified.comparison.difference = "the source ends there, and the copy goes on";
    verified.comparison.has_diverged = true;
  }
  return verified;
}

Status Verifier::StoreDivergence(const Verified& verified, const MirroredTopic& mirror) {
  // A cluster that was restored from the source's backup has the same topics, and fewer records.
  if (!verified.comparison.has_diverged || mirror.source_cluster_id() != cluster_.id) return {};
  const SourcePlace place{verified.where, cluster_.topics.at(mirror.name()).id, verified.leader};
  TRY(source_.ConfirmLeaders(topics_, {place}).front());
  v1::ImportRequest request;
  ImportPart& part = *request.add_partitions() = ProbeOf(verified.where, mirror.topic_id());
  part.mutable_divergence()->set_offset(verified.comparison.first_difference);
  part.mutable_divergence()->set_generation(mirror.generation());
  TRY(target_.Import({}, request).front());
  return {};
}

/// Both clusters may be in use, so each end is read after the offset that it is compared with.
Result<std::vector<std::string>> Verifier::GroupsBeyondCopies(const NamePattern& groups,
                                                              Ends copy_ends) {
  std::vector<std::string> found;
  TRY_ASSIGN(const GroupListView listed, target_.client.ListGroups(target_.timeout_ms));
  for (const GroupEntry& entry : listed.groups) {
    if (!groups.Matches(entry.group)) continue;
    Result<Positions> beyond = target_.PositionsOf({entry.group});
    if (!beyond.ok() && beyond.error().code == ErrorCode::kPermissionDenied) continue;  // not ours
    if (!beyond.ok()) return beyond.error();
    const auto is_within = [&copy_ends](const auto& one) {
      return !copy_ends.contains(one.first) || one.second.offset <= copy_ends.at(one.first);
    };
    for (const auto& one : *beyond) {
      if (is_within(one)) continue;
      TRY_ASSIGN(const auto now, target_.client.EndOffsets(one.first.topic, target_.timeout_ms));
      for (const auto& [where, end] : now) {
        if (copy_ends.contains(where)) copy_ends[where] = end;
      }
    }
    std::erase_if(*beyond, is_within);
    if (beyond->empty()) continue;
    TRY_ASSIGN(const Positions at_source, ReadOffsetsOf(source_, cluster_, entry.group));
    TRY_ASSIGN(const Ends source_ends, ConfirmedEnds());
    for (const auto& [where, position] : *beyond) {
      if (OffsetIn(at_source, where) > source_ends.at(where)) continue;
      found.push_back("group '" + entry.group + "' has offset " + std::to_string(position.offset) +
                      " in " + NameOf(where) + ", beyond the copy's end at " +
                      std::to_string(copy_ends.at(where)) + "; reset or delete the group here");
    }
  }
  return found;
}

}  // namespace jangada::client::mirror
