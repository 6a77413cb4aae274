#include "client/mirror/verifier.h"

#include <algorithm>

#include "client/mirror/clock.h"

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
    TRY_ASSIGN(const SourceCluster now, source_.Describe(topics_));
    const auto topic = now.topics.find(where.topic);
    if (topic != now.topics.end() && topic->second.id == id &&
        where.partition < std::ssize(topic->second.partitions)) {
      cluster_.topics[where.topic] = topic->second;
    }
    return answer;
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

Result<Verified> Verifier::Compare(const v1::MirrorPartition& copy, bool is_compacted,
                                   int64_t from) {
  Verified verified{.where = {copy.topic(), copy.partition()},
                    .range = {.from = -1, .is_compacted = is_compacted}};
  const TopicPartition& where = verified.where;
  ComparedRange& range = verified.range;
  TRY_ASSIGN(verified.source_end, SourceBound(where, Bound::kEnd));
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
  }
  return verified;
}

}  // namespace jangada::client::mirror
