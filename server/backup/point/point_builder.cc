#include "server/backup/point/point_builder.h"

#include <algorithm>
#include <limits>
#include <ranges>
#include <string>
#include <utility>

#include "server/backup/commits/commit_messages.h"
#include "server/backup/offset_notes.h"
#include "server/cluster/topic_config.h"
#include "storage/record_batch/patch.h"

namespace jangada::server::backup {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
/// Far longer than a replaced leader goes on. Tails of a later term that are older than this are
/// from before a recovery.
constexpr int64_t kReplacedLeaderMs = 30'000;
/// In a tail of a node whose metadata was not current yet.
constexpr uint64_t kUnknownNextGroup = std::numeric_limits<uint64_t>::max();

/// Whether the leader of `term` had been replaced by `term_ms`, as an older tail's claim shows.
bool WasReplaced(uint64_t term, int64_t term_ms, const Claim& claim, int64_t claim_ms) {
  return term > 0 && claim.term > term && term_ms - claim_ms <= kReplacedLeaderMs;
}

std::string KeyOf(const PointQuery& query, const bucket::DatedKey& tail) {
  return tail.In(bucket::TailsFolder(query.backup, query.generation));
}

RestorePoint::Fault UndecodableState(const PointQuery& query, const std::string& what) {
  return {bucket::TailsFolder(query.backup, query.generation) + "*",
          "has " + what + " that cannot be decoded"};
}

}  // namespace

bool IsUploaded(const TopicInfo& topic) {
  if (!topic.configs.contains("remote.log.copy.disable")) return true;
  const Result<TopicConfig> config = ParseTopicConfig(ValidOverrides(topic.configs));
  return !config.ok() || config->uploads;
}

/// What a group or a queue did after the date may have had results that the restore loses: plain
/// records behind a partition's end, or a transaction that is dropped.
int64_t SafePositionsMs(const RestorePoint& point, const bucket::Tuning& tuning) {
  int64_t date_ms = point.earliest_complete_ms > 0 ? point.earliest_complete_ms : point.newest_ms;
  const RestorePoint::Transactions& transactions = point.transactions;
  // A commit that is much older than every partition's end and than every tail with pending commits
  // has its date from a slow clock. The sweep cannot foresee such a date.
  int64_t plausible_ms = date_ms;
  for (const BlockPlace& block : transactions.blocks) {
    plausible_ms = std::min(plausible_ms, block.tail_ms);
  }
  const std::vector<int64_t>& commits_ms =
      point.query.takes_earliest_positions ? transactions.pending_ms : transactions.dropped_ms;
  const auto first = std::ranges::lower_bound(commits_ms, plausible_ms - tuning.lagging_ms);
  if (first != commits_ms.end()) date_ms = std::min(date_ms, *first);
  return std::max<int64_t>(0, date_ms - tuning.positions_margin_ms);
}

std::optional<int64_t> ChoosePositions(const RestorePoint& point, const bucket::Tuning& tuning) {
  const bool is_earliest = point.query.takes_earliest_positions;
  const int64_t date_ms = SafePositionsMs(point, tuning);
  // A commit is mostly decided a moment before its marker misses a tail. The margin covers it.
  const int64_t tolerated_ms = is_earliest ? 0 : tuning.positions_margin_ms / 4;
  const std::optional<int64_t> taken_ms = point.query.positions_ms;
  return !taken_ms || date_ms < *taken_ms - tolerated_ms ? std::optional(date_ms) : std::nullopt;
}

void FindUndecodableStates(RestorePoint* point) {
  const bool has_queues = std::ranges::all_of(point->partitions, [](const auto& partition) {
    return partition.second.backup->DecodeQueues().ok();
  });
  if (!has_queues) point->faults.push_back(UndecodableState(point->query, "a state of queues"));
  const bool has_offsets = std::ranges::all_of(point->offsets, [](const auto& shard) {
    return std::ranges::all_of(shard.second,
                               [](const auto& group) { return DecodeOffsets(group.second).ok(); });
  });
  if (!has_offsets) point->faults.push_back(UndecodableState(point->query, "a group's offsets"));
}

int64_t PointBuilder::Notes::start() const {
  return std::max(log_start_offset, chunks ? chunks->index().end_offset : 0);
}

/// Whatever chunk or trim explains a hole was noted no later than the piece behind it.
void PointBuilder::Notes::AddPiece(const TailDirectory::Piece& piece, int64_t date_ms) {
  if (piece.end_offset() <= start() || (pieces_from >= 0 && pieces_from <= start())) return;
  if (pieces_from < 0 || piece.end_offset() < pieces_from) {
    has_hole = pieces_from >= 0;
    pieces_end = piece.end_offset();
    piece_bytes = 0;
    last_piece_ms = date_ms;
  }
  pieces_from = piece.base_offset();
  piece_bytes += piece.bytes();
  first_piece_ms = date_ms;
}

PointBuilder::PointBuilder(RestorePoint* point, const bucket::Tuning& tuning)
    : point_(*point), lagging_ms_(tuning.lagging_ms) {
  for (const auto& topic : point_.image.StoredTopics()) {
    const bool is_uploaded = IsUploaded(*topic);
    for (const PartitionInfo& partition : topic->partitions) {
      groups_[partition.group] = {.is_partition = topic->kind == TopicKind::kRecords,
                                  .is_uploaded = is_uploaded};
    }
  }
  open_ = static_cast<size_t>(
      std::ranges::count_if(groups_, [this](const auto& entry) { return IsOpen(entry.second); }));
  point_.floor_ms = point_.erased_ms = kNever;
}

bool PointBuilder::IsOpen(const Group& group) const {
  return wants_all_ ? !group.is_chosen || !group.position.is_found
                    : !group.is_chosen && group.is_partition;
}

bool PointBuilder::Needs(int64_t date_ms) const {
  if (open_ > 0 || date_ms >= point_.newest_ms - kReplacedLeaderMs) return true;
  if (image_complete_ms_ == 0) return true;
  if (!wants_all_) return false;
  if (date_ms >= positions_ms_ - kReplacedLeaderMs || date_ms >= commits_floor_ms_) return true;
  // Where the tail with an index is lost, an older index is better than none.
  return date_ms >= point_.floor_ms || std::ranges::any_of(groups_, [](const auto& entry) {
           const auto notes = entry.second.notes.find(entry.second.term);
           return notes != entry.second.notes.end() && !notes->second.chunks;
         });
}

void PointBuilder::Add(const RestorePoint::Tail& tail, const TailDirectory& directory) {
  const int64_t date_ms = oldest_ms_ = tail.name.date_ms;
  expected_.erase({tail.name.node, date_ms});
  // Its node's clock was slow. Its watermark counts on objects from after the moment.
  if (directory.watermark().uploaded_ms() > point_.query.until_ms) return;
  point_.newest_ms = std::max(point_.newest_ms, date_ms);
  point_.last_tails.try_emplace(tail.name.node, date_ms);
  if (directory.previous_ms() > 0) expected_.emplace(tail.name.node, directory.previous_ms());
  const std::vector<Claim> claims = ReadClaims(directory, date_ms);
  DropReplacedLeaders(claims, date_ms);
  for (const Claim& claim : claims) AddClaim(claim, date_ms, directory);
  for (auto later = groups_.lower_bound(GroupId(directory.next_group())); later != groups_.end();
       ++later) {
    Group& group = later->second;
    if (IsOpen(group)) --open_;
    if (!group.position.is_found) group.position = {.is_found = true, .date_ms = date_ms};
    if (!std::exchange(group.is_chosen, true)) group.absent_ms = date_ms;
  }
  CompareWithImage(date_ms, directory.next_group());
  if (!wants_all_) return;
  point_.known.Add(date_ms, directory, point_.image.next_group);
  const bool is_later = HasLaterPositions(date_ms, directory);
  for (const auto& note : directory.partitions()) AddNote(note, date_ms, is_later);
  for (const auto& note : directory.offsets()) {
    AddOffsets(note, is_later);
    if (is_later) AddCommittedOffsets(note, claims);
  }
  AddCommits(tail, directory);
  if (tail.bytes > tail.name.head_bytes) point_.tails.push_back(tail);
  if (!point_.query.locates) return;
  for (const auto& note : directory.partitions()) {
    if (GroupId(note.group()) != point_.query.locates || note.piece().bytes() == 0) continue;
    point_.pieces.push_back({PlaceOf(directory, &note, tail.name, KeyOf(point_.query, tail.name)),
                             note.piece().base_offset(), note.piece().end_offset()});
  }
}

/// An older tail that knows more groups than the image is from before a recovery.
void PointBuilder::CompareWithImage(int64_t date_ms, uint64_t next_group) {
  if (next_group <= point_.image.next_group) {
    image_complete_ms_ = std::max(image_complete_ms_, date_ms);
  } else if (next_group != kUnknownNextGroup && date_ms >= point_.image_ms) {
    image_complete_ms_ = 0;
  }
}

/// A commit is a fact whichever leader has noted it. Newer tails mostly have the higher watermark,
/// so few blocks of commits are read.
void PointBuilder::AddCommits(const RestorePoint::Tail& tail, const TailDirectory& directory) {
  RestorePoint::Transactions& transactions = point_.transactions;
  transactions.watermark.Merge(ReadWatermark(directory.watermark()));
  const HighestStamps& passed = transactions.watermark.through;
  if (directory.commits().bytes() > 0 &&
      !passed.CoversAll(ReadStamps(directory.newest_commits()))) {
    transactions.blocks.push_back(
        PlaceOf(directory, nullptr, tail.name, KeyOf(point_.query, tail.name)));
    commits_floor_ms_ = std::min(commits_floor_ms_, tail.name.date_ms);
  }
  if (directory.previous_ms() > 0 &&
      !passed.CoversAll(ReadStamps(directory.newest_earlier_commits()))) {
    commits_floor_ms_ = std::min(commits_floor_ms_, directory.previous_ms());
  }
}

void PointBuilder::AddCommittedOffsets(const TailDirectory::OffsetsNote& note,
                                       const std::vector<Claim>& claims) {
  const auto claim = std::ranges::find(claims, GroupId(note.group()), &Claim::group);
  if (claim == claims.end()) return;
  for (const TailDirectory::ConsumerGroup& group : note.groups()) {
    if (group.last_commit() == 0) continue;
    LaterOffsets& known = committed_offsets_[claim->group][group.name()];
    // Of two tails with the same last commit, the older has fewer plain commits behind that.
    if (group.last_commit() == known.group.last_commit() ||
        std::pair(claim->term, group.last_commit()) >
            std::pair(known.term, known.group.last_commit())) {
      known = {std::max(claim->term, known.term), group};
    }
  }
}

/// A kept transaction needs its offsets, also if it is later than the date of the positions.
void PointBuilder::TakeCommittedOffsets(GroupId shard, const Group& group) {
  for (auto& [name, later] : committed_offsets_[shard]) {
    TailDirectory::ConsumerGroup& taken = point_.offsets[shard][name];
    if (later.group.last_commit() == taken.last_commit() ||
        std::pair(later.term, later.group.last_commit()) <
            std::pair(group.position.term, taken.last_commit())) {
      continue;
    }
    taken = std::move(later.group);
    point_.transactions.exact_groups[name] = kNever;
  }
}

bool PointBuilder::HasLaterPositions(int64_t date_ms, const TailDirectory& directory) const {
  return date_ms > positions_ms_ || directory.positions_late_ms() > positions_ms_ - date_ms;
}

void PointBuilder::AddDamaged(const bucket::DatedKey& name, const std::string& key) {
  damaged_.emplace_back(name.date_ms, key);
  expected_.erase({name.node, name.date_ms});
  point_.last_tails.try_emplace(name.node, name.date_ms);
  oldest_ms_ = name.date_ms;
}

void PointBuilder::DropReplacedLeaders(const std::vector<Claim>& claims, int64_t date_ms) {
  bool has_dropped = false;
  for (const Claim& claim : claims) {
    const auto found = groups_.find(claim.group);
    if (found == groups_.end()) continue;
    Group& group = found->second;
    const bool drops_all = WasReplaced(group.term, group.term_ms, claim, date_ms);
    if (!drops_all && !WasReplaced(group.position.term, group.position.date_ms, claim, date_ms)) {
      continue;
    }
    if (!IsOpen(group)) ++open_;
    if (drops_all) {
      // Its dates were wrong, but its records are true, and the watermark may count on them.
      group = {
          .is_partition = group.is_partition,
          .is_uploaded = group.is_uploaded,
          .replaced_term = std::max(group.replaced_term, group.complete_ms > 0 ? group.term : 0),
          .notes = std::move(group.notes)};
      later_offsets_.erase(claim.group);
    }
    group.position = {};
    point_.offsets.erase(claim.group);
    if (!IsOpen(group)) --open_;
    has_dropped = true;
  }
  if (!has_dropped) return;
  point_.floor_ms = point_.erased_ms = kNever;
  for (const auto& [id, group] : groups_) {
    point_.floor_ms = std::min({point_.floor_ms, group.floor_ms, group.position.floor_ms});
    point_.erased_ms = std::min(point_.erased_ms, group.erased_ms);
  }
}

void PointBuilder::AddClaim(const Claim& claim, int64_t date_ms, const TailDirectory& directory) {
  point_.max_term = std::max(point_.max_term, claim.term);
  if (claim.group.value() >= point_.image.next_group) {
    point_.unlisted_groups.insert(claim.group);
    point_.unlisted_since_ms = date_ms;
  }
  const auto found = groups_.find(claim.group);
  if (found == groups_.end()) return;
  Group& group = found->second;
  const bool was_open = IsOpen(group);
  bool is_used = group.term == 0;
  if (!group.is_chosen || is_used) {
    Notes& notes = group.notes[claim.term];
    if (claim.complete_ms > 0) {
      // A leader that was complete and is no more has dropped its index.
      group.complete_ms = notes.was_incomplete ? 0 : claim.complete_ms;
      group.is_chosen = is_used = true;
    }
    if (is_used) {
      group.term = claim.term;
      group.term_ms = date_ms;
    }
    notes.was_incomplete = claim.complete_ms == 0;
    if (!group.is_partition) group.notes.clear();
  }
  if (is_used) {
    group.erased_ms = std::min(group.erased_ms, directory.erased_ms());
    group.floor_ms = std::min(group.floor_ms, directory.needs_from_ms());
  }
  if (!group.position.is_found && !HasLaterPositions(date_ms, directory)) {
    group.position = {.is_found = true,
                      .date_ms = date_ms,
                      .term = claim.term,
                      .floor_ms = directory.needs_from_ms()};
  }
  point_.floor_ms = std::min({point_.floor_ms, group.floor_ms, group.position.floor_ms});
  point_.erased_ms = std::min(point_.erased_ms, group.erased_ms);
  if (was_open && !IsOpen(group)) --open_;
}

void PointBuilder::AddNote(const TailDirectory::PartitionNote& note, int64_t date_ms,
                           bool is_later) {
  const auto found = groups_.find(GroupId(note.group()));
  if (found == groups_.end()) return;
  Group& group = found->second;
  if (!note.queues().empty() && is_later) group.later_queues = note.queues();
  if (!is_later) AddQueues(note, &group.position);
  if (group.is_chosen && note.term() != group.term) return;
  Notes& notes = group.notes[note.term()];
  if (notes.log_start_offset < 0) {
    notes.log_start_offset = note.log_start_offset();
    notes.empty_at = note.empty_at();
    notes.clean_point = note.clean_point();
    if (note.has_stable_offset()) notes.stable_offset = note.stable_offset();
  }
  if (!notes.chunks && !note.chunks().empty()) {
    notes.chunks = bucket::BucketState::Decode(note.chunks());
    if (!notes.chunks)
      point_.faults.push_back(UndecodableState(point_.query, "an index of chunks"));
  }
  if (note.has_piece()) notes.AddPiece(note.piece(), date_ms);
}

/// Where the tail with a patch's base is lost, an older state is better than none.
void PointBuilder::AddQueues(const TailDirectory::PartitionNote& note, Position* position) {
  if (!position->queues && position->patch.empty()) {
    position->patch = note.queues_patch();
    position->patch_term = note.term();
  }
  if (note.queues().empty()) return;
  if (!position->patch.empty() && position->patch_term == note.term()) {
    const std::string patch = std::exchange(position->patch, {});
    const Result<std::string> patched = storage::ApplyPatch(note.queues(), patch);
    position->queues = patched.ok() ? *patched : note.queues();
  } else if (!position->queues) {
    position->queues = note.queues();
  }
}

void PointBuilder::AddOffsets(const TailDirectory::OffsetsNote& note, bool is_later) {
  const auto found = groups_.find(GroupId(note.group()));
  if (found == groups_.end() || found->second.position.has_all_offsets) return;
  if (is_later) {
    for (const TailDirectory::ConsumerGroup& group : note.groups()) {
      point_.newest_offsets[found->first].try_emplace(group.name(), group);
    }
    if (!note.all()) return;
  }
  ConsumerGroups& groups = (is_later ? later_offsets_ : point_.offsets)[found->first];
  if (is_later) groups.clear();
  for (const TailDirectory::ConsumerGroup& group : note.groups())
    groups.emplace(group.name(), group);
  found->second.position.has_all_offsets = !is_later && note.all();
}

PartitionPoint PointBuilder::PointOf(const Group& group) const {
  using Lack = PartitionPoint::Lack;
  // No successor of the replaced leader is complete yet.
  const uint64_t term = std::max(group.term, group.complete_ms > 0 ? group.replaced_term : 0);
  const auto found = group.notes.find(term);
  if (found == group.notes.end()) return {};
  const Notes& notes = found->second;
  PartitionPoint point{.term = term,
                       .complete_ms = group.complete_ms,
                       .lack = group.complete_ms > 0 ? Lack::kNothing : Lack::kUploading,
                       .chunks = notes.chunks,
                       .log_start_offset = std::max<int64_t>(notes.log_start_offset, 0),
                       .stable_offset = notes.stable_offset};
  if (group.complete_ms > 0 && group.complete_ms < point_.complete_ms) point.lack = Lack::kBehind;
  PartitionBackup backup{.chunks = notes.chunks.value_or(bucket::BucketState()),
                         .log_start_offset = point.log_start_offset};
  backup.chunks.Trim(backup.log_start_offset, kNever);
  // A topic that is no longer uploaded has chunks only if they hold records that the disks do not.
  if (backup.chunks.index().extents.empty() && notes.empty_at > backup.log_start_offset) {
    backup.log_start_offset = notes.empty_at;
    backup.chunks.Trim(backup.log_start_offset, kNever);
  }
  backup.end_offset = backup.chunks.index().end_offset;
  backup.clean_point = std::min(notes.clean_point, backup.end_offset);
  // The backup began after the positions were to be taken: its first ones must do.
  backup.queue_states =
      group.position.queues.value_or(group.position.is_found ? "" : group.later_queues);
  const bool has_pieces =
      notes.empty_at == 0 && notes.pieces_from >= 0 && notes.pieces_end > backup.end_offset;
  const bool pieces_follow = has_pieces && notes.pieces_from <= backup.end_offset;
  if (pieces_follow) {
    backup.end_offset = notes.pieces_end;
    point.first_piece_ms = notes.first_piece_ms;
    point.last_piece_ms = notes.last_piece_ms;
    point.piece_bytes = notes.piece_bytes;
  }
  // A leader that uploads again has left pieces that followed the index which it dropped.
  const bool lacks_piece = notes.has_hole || (has_pieces && !pieces_follow);
  if (!notes.chunks || (lacks_piece && group.complete_ms > 0)) {
    point.lack = Lack::kLostTail;
    point.complete_ms = 0;
  }
  if (notes.empty_at > 0) {
    point.lack = Lack::kNotUploaded;
    backup.end_offset = std::max(backup.end_offset, notes.empty_at);
    backup.ends_with_hole = true;
  }
  point.backup = std::make_shared<const PartitionBackup>(std::move(backup));
  return point;
}

/// Tails before the floor are read only to find replaced leaders, so a restore does without one.
void PointBuilder::FindLostTails() {
  for (auto& [date_ms, key] : damaged_) {
    if (date_ms >= point_.floor_ms || open_ > 0)
      point_.faults.push_back({std::move(key), "is damaged"});
  }
  const std::string folder = bucket::TailsFolder(point_.query.backup, point_.query.generation);
  for (const auto& [node, date_ms] : expected_) {
    if (date_ms < std::max(oldest_ms_, point_.floor_ms)) continue;
    point_.faults.push_back(
        {bucket::KeyBefore(folder, date_ms) + "-" + std::to_string(node.value()) + "-*",
         "is missing"});
  }
}

void PointBuilder::FindCompleteDates() {
  std::vector<int64_t> dates_ms;
  int64_t earliest_ms = image_complete_ms_ > 0 ? image_complete_ms_ : kNever;
  // Repeated work cannot write to a topic in the trash, so that sets the date only if no other
  // does. The sweep counts it, because it may be undeleted.
  const auto is_in_trash = [this](GroupId id) {
    return point_.image.FindTopicOfGroup(id)->deleted_at_ms.has_value();
  };
  const bool ignores_trash =
      !point_.query.takes_earliest_positions && std::ranges::any_of(groups_, [&](const auto& one) {
        const Group& group = one.second;
        return group.is_partition && group.is_uploaded && group.complete_ms > 0 &&
               !is_in_trash(one.first);
      });
  for (const auto& [id, group] : groups_) {
    if (!group.is_partition || !group.is_uploaded) continue;
    if (group.complete_ms > 0) dates_ms.push_back(group.complete_ms);
    if (ignores_trash && is_in_trash(id)) continue;
    // A partition that has never been complete lacks nothing from before it was created.
    const int64_t date_ms = group.complete_ms > 0 ? group.complete_ms : group.absent_ms;
    if (date_ms == 0) {
      point_.undated_partitions.push_back(id);
    } else if (date_ms < earliest_ms) {
      earliest_ms = date_ms;
      point_.earliest_partition = id;
    }
  }
  point_.earliest_complete_ms = earliest_ms == kNever ? 0 : earliest_ms;
  if (dates_ms.empty()) return;
  std::ranges::sort(dates_ms);
  point_.latest_complete_ms = dates_ms.back();
  point_.complete_ms = *std::ranges::lower_bound(dates_ms, dates_ms.back() - lagging_ms_);
}

void PointBuilder::Finish() {
  FindCompleteDates();
  point_.repeats_from_ms = positions_ms_;
  for (const auto& [id, group] : groups_) {
    const bool is_behind =
        group.is_partition && group.complete_ms > 0 && group.complete_ms < point_.complete_ms;
    if (!is_behind || group.position.queues) {
      point_.repeats_from_ms = std::min(point_.repeats_from_ms, group.position.date_ms);
    }
    if (!wants_all_) continue;
    point_.positions[id] = {.taken_ms = std::min(group.position.date_ms, positions_ms_),
                            .newest_ms = group.term_ms,
                            .is_unknown = group.term == 0 && !group.is_chosen};
    if (group.is_partition) {
      point_.partitions[id] = PointOf(group);
      continue;
    }
    if (!group.position.is_found) point_.offsets[id] = later_offsets_[id];
    TakeCommittedOffsets(id, group);
  }
  point_.positions_ms = positions_ms_;
  point_.floor_ms = std::min({point_.floor_ms, point_.newest_ms, commits_floor_ms_});
  // The positions lie before the first tail, so those of a later moment may need any.
  if (wants_all_ && point_.floor_ms > positions_ms_) {
    point_.floor_ms = std::min(point_.floor_ms, oldest_ms_);
  }
  point_.reaches_floor = point_.newest_ms > 0 && oldest_ms_ <= point_.floor_ms;
  point_.positions_are_swept = oldest_ms_ > positions_ms_ && !expected_.empty();
  if (wants_all_) FindLostTails();
  std::ranges::reverse(point_.tails);
}

}  // namespace jangada::server::backup
