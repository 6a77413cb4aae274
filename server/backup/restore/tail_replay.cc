#include "server/backup/restore/tail_replay.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/latch.h"
#include "base/log.h"
#include "server/backup/point/prefetcher.h"
#include "server/bucket/block.h"

namespace jangada::server::backup {
namespace {

/// Pieces that lie closer share a request, or a trickle into thousands of partitions would take a
/// request for every few records.
constexpr int64_t kMaxGapBytes = 32 << 10;
/// Directories are read until so many ranges are known, so that those can be read ahead.
constexpr size_t kRangesAhead = 16;

class TailReplay : public std::enable_shared_from_this<TailReplay> {
 public:
  TailReplay(const Context& context, PointPtr point, ReplayTarget target, Callback<> done)
      : point_(std::move(point)),
        target_(std::move(target)),
        done_(std::move(done)),
        directories_(context.store(), context.executor),
        records_(context.store(), context.executor) {}

  void Start(const std::vector<GroupId>& partitions) {
    std::multimap<int64_t, int64_t> spans;  // the dates of the first and the last piece
    for (const GroupId group : partitions) {
      const PartitionPoint& partition = point_->partitions.at(group);
      spans.emplace(partition.first_piece_ms, partition.last_piece_ms);
      by_last_piece_.emplace(partition.last_piece_ms, group);
      damaged_tails_[group];
    }
    int64_t spanned_to_ms = 0;
    auto span = spans.begin();
    for (const RestorePoint::Tail& tail : point_->tails) {
      for (; span != spans.end() && span->first <= tail.name.date_ms; ++span) {
        spanned_to_ms = std::max(spanned_to_ms, span->second);
      }
      if (tail.name.date_ms > spanned_to_ms) continue;
      unread_.push_back(tail);
      directories_.Add({KeyOf(tail.name), storage::ByteRange{0, tail.name.head_bytes}},
                       tail.name.head_bytes);
    }
    Continue();
  }

 private:
  struct Piece {
    GroupId group;
    storage::ByteRange bytes;
    uint32_t crc = 0;
  };
  /// One request.
  struct Range {
    bucket::DatedKey tail;
    storage::ByteRange bytes;
    std::vector<Piece> pieces = {};
    bool ends_tail = false;
  };

  [[nodiscard]] std::string KeyOf(const bucket::DatedKey& tail) const {
    return tail.In(bucket::TailsFolder(point_->query.backup, point_->query.generation));
  }

  /// Between two tails.
  void Continue() {
    int64_t next_ms = std::numeric_limits<int64_t>::max();
    if (!unread_.empty()) next_ms = unread_.front().name.date_ms;
    if (!ranges_.empty()) next_ms = ranges_.front().tail.date_ms;
    while (!by_last_piece_.empty() && by_last_piece_.begin()->first < next_ms) {
      End(by_last_piece_.begin()->second, {});
    }
    if (by_last_piece_.empty()) return done_();
    if (unread_.empty() || ranges_.size() >= kRangesAhead) return ReadRange();
    directories_.Next(std::bind_front(&TailReplay::OnDirectory, shared_from_this()));
  }

  void End(GroupId group, const Status& status) {
    by_last_piece_.erase({point_->partitions.at(group).last_piece_ms, group});
    target_.on_ended(group, status, damaged_tails_.extract(group).mapped());
  }

  void Fail(const Error& error) {
    while (!by_last_piece_.empty()) End(by_last_piece_.begin()->second, error);
    done_();
  }

  // ---- directories ----

  void OnDirectory(const Result<Bytes>& head) {
    if (!head.ok() && !IsDamage(head.error())) return Fail(head.error());
    const RestorePoint::Tail tail = unread_.front();
    unread_.pop_front();
    const Result<TailDirectory> directory =
        head.ok() ? DecodeDirectory(head->view(), KeyOf(tail.name)) : head.error();
    if (directory.ok()) {
      for (Range& range : RangesOf(tail, *directory)) {
        records_.Add({KeyOf(tail.name), range.bytes}, range.bytes.size);
        ranges_.push_back(std::move(range));
      }
    } else {
      log::Warn("a tail cannot be replayed reason=\"{}\"", directory.error().message);
    }
    Continue();
  }

  [[nodiscard]] bool IsNeeded(const TailDirectory::PartitionNote& note, int64_t date_ms) const {
    const GroupId group(note.group());
    if (note.piece().bytes() == 0 || !damaged_tails_.contains(group)) return false;
    const PartitionPoint& partition = point_->partitions.at(group);
    return partition.term == note.term() && partition.first_piece_ms <= date_ms &&
           date_ms <= partition.last_piece_ms;
  }

  [[nodiscard]] std::vector<Range> RangesOf(const RestorePoint::Tail& tail,
                                            const TailDirectory& directory) const {
    std::vector<Range> ranges;
    int64_t end = tail.name.head_bytes;
    int64_t ranges_end = 0;
    for (const TailDirectory::PartitionNote& note : directory.partitions()) {
      const storage::ByteRange bytes{end, note.piece().bytes()};
      end += bytes.size;
      if (!IsNeeded(note, tail.name.date_ms)) continue;
      // A range that an object is too short for fails as a whole, and must take no sound piece.
      if (ranges.empty() || bytes.first - ranges_end > kMaxGapBytes || end > tail.bytes) {
        ranges.push_back({.tail = tail.name, .bytes = bytes});
      }
      ranges.back().bytes.size = end - ranges.back().bytes.first;
      ranges.back().pieces.push_back({GroupId(note.group()), bytes, note.piece().crc()});
      ranges_end = end;
    }
    if (!ranges.empty()) ranges.back().ends_tail = true;
    return ranges;
  }

  // ---- records ----

  void ReadRange() { records_.Next(std::bind_front(&TailReplay::OnRange, shared_from_this())); }

  void OnRange(const Result<Bytes>& bytes) {
    if (!bytes.ok() && !IsDamage(bytes.error())) return Fail(bytes.error());
    const Range range = std::move(ranges_.front());
    ranges_.pop_front();
    if (bytes.ok()) {
      for (const Piece& piece : range.pieces) Decode(range, *bytes, piece);
    } else {
      log::Warn("a tail cannot be replayed reason=\"{}\"", bytes.error().message);
    }
    range.ends_tail ? AppendTail() : ReadRange();
  }

  void Decode(const Range& range, const Bytes& bytes, const Piece& piece) {
    const auto damaged_tail = damaged_tails_.find(piece.group);
    if (damaged_tail == damaged_tails_.end()) return;
    const Bytes block = bytes.Slice(static_cast<size_t>(piece.bytes.first - range.bytes.first),
                                    static_cast<size_t>(piece.bytes.size));
    if (auto batches = bucket::DecodeBlock(block, piece.crc)) {
      batches_.emplace(piece.group, *std::move(batches));
      return;
    }
    log::Warn("a tail has damaged records key={} former_group={}", KeyOf(range.tail),
              piece.group.value());
    if (damaged_tail->second.empty()) damaged_tail->second = KeyOf(range.tail);
  }

  /// All partitions at once, so that they share their syncs.
  void AppendTail() {
    const auto all = std::make_shared<Latch>(static_cast<int>(batches_.size()) + 1,
                                             [self = shared_from_this()] { self->Continue(); });
    for (auto& [group, batches] : std::exchange(batches_, {})) {
      target_.append(group, std::move(batches), [this, all, id = group](const Status& appended) {
        if (!appended.ok()) End(id, appended);
        all->Done();
      });
    }
    all->Done();
  }

  const PointPtr point_;
  const ReplayTarget target_;
  Callback<> done_;

  // Both have an entry for each partition that has not ended.
  std::set<std::pair<int64_t, GroupId>> by_last_piece_;
  std::map<GroupId, std::string> damaged_tails_;  // see ReplayTarget::on_ended

  Prefetcher directories_;
  std::deque<RestorePoint::Tail> unread_;  // as `directories_` has them
  Prefetcher records_;
  std::deque<Range> ranges_;                             // as `records_` has them
  std::map<GroupId, std::vector<raft::Entry>> batches_;  // of the tail that is being read
};

}  // namespace

void ReplayTails(const Context& context, PointPtr point, const std::vector<GroupId>& partitions,
                 ReplayTarget target, Callback<> done) {
  std::make_shared<TailReplay>(context, std::move(point), std::move(target), std::move(done))
      ->Start(partitions);
}

}  // namespace jangada::server::backup
