#include "server/replication/placeholders.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "raft/membership.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

/// The batches and markers that hold the hole's offsets, in order and without positions.
std::vector<raft::Entry> HoldersOfOffsets(const LogHole& hole,
                                          std::span<const storage::AbortedTransaction> aborted) {
  std::vector<raft::Entry> holders;
  int64_t next = hole.base_offset;
  const auto add = [&](int32_t offsets, Bytes payload) {
    holders.push_back({.type = raft::EntryType::kRecords,
                       .base_offset = std::exchange(next, next + offsets),
                       .record_count = offsets,
                       .payload = std::move(payload)});
  };
  const auto fill_up_to = [&](int64_t end) {
    while (next < end) {
      const auto offsets =
          static_cast<int32_t>(std::min<int64_t>(end - next, std::numeric_limits<int32_t>::max()));
      add(offsets, storage::EmptyBatch(offsets));
    }
  };
  for (const storage::AbortedTransaction& one : aborted) {
    if (one.marker_offset < next || one.marker_offset >= hole.end_offset) continue;
    fill_up_to(one.marker_offset);
    add(1, RebuildAbortMarker(one));
  }
  fill_up_to(hole.end_offset);
  return holders;
}

}  // namespace

Bytes RebuildAbortMarker(const storage::AbortedTransaction& aborted) {
  return storage::EncodeMarker({.producer_id = aborted.producer_id,
                                .timestamp_ms = -1,
                                .first_offset = aborted.first_offset,
                                .stable_offset = aborted.stable_offset});
}

bool IsPlaceholder(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords) return entry.type == raft::EntryType::kNoop;
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
  return header.ok() && header->max_timestamp_ms < 0 &&
         (header->record_count == 0 || header->control());
}

// The holders take the last indices. So a replica whose checkpoint lies inside the hole still
// applies every marker that it lacks, and comes to the hole's end offset.
std::vector<raft::Entry> PlaceholdersFor(const LogHole& hole, const storage::GroupState& log,
                                         std::span<const storage::AbortedTransaction> aborted,
                                         raft::Index last_of_gaps) {
  std::vector<raft::Entry> holders = HoldersOfOffsets(hole, aborted);
  const auto is_inside = [&hole](const raft::MembershipAt& at) {
    return hole.indices.first <= at.index && at.index <= hole.indices.last;
  };
  const auto memberships = static_cast<size_t>(std::ranges::count_if(log.memberships, is_inside));
  int64_t offset = hole.end_offset;
  // Where the gap behind the hole does not know its first offset, the hole's end is the gap's.
  if (holders.size() + memberships > hole.indices.last + 1 - hole.indices.first) {
    offset = holders.back().base_offset;
    holders.pop_back();
  }
  std::vector<raft::Entry> placeholders;
  for (raft::Index index = hole.indices.last; index >= hole.indices.first;) {
    const auto run =
        std::prev(std::ranges::upper_bound(log.terms, index, {}, &raft::TermRun::first_index));
    const auto later =
        std::ranges::upper_bound(log.memberships, index, {}, &raft::MembershipAt::index);
    const raft::Index membership = later == log.memberships.begin() ? 0 : std::prev(later)->index;
    raft::Entry entry{.type = raft::EntryType::kNoop, .base_offset = offset};
    if (membership == index) {
      entry.type = raft::EntryType::kMembership;
      entry.payload = raft::EncodeMembership(std::prev(later)->membership);
    } else if (!holders.empty()) {
      entry = std::move(holders.back());
      holders.pop_back();
    } else if (index <= last_of_gaps) {
      entry.type = raft::EntryType::kGap;
      entry.span = index + 1 - std::max({hole.indices.first, run->first_index, membership + 1});
    }
    entry.index = index;
    entry.term = run->term;
    offset = entry.base_offset;
    index -= entry.span;
    placeholders.push_back(std::move(entry));
  }
  std::ranges::reverse(placeholders);
  return placeholders;
}

}  // namespace jangada::server
