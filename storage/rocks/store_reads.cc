#include "storage/rocks/store_reads.h"

#include <string>
#include <utility>

#include "storage/rocks/entries/aborted_rows.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/rocks/reply.h"
#include "storage/timestamps.h"

namespace jangada::storage {
namespace {

using Verified = LogStore::Verified;

std::string EntryName(GroupId group, raft::Index index) {
  return "entry " + std::to_string(index) + " of group " + std::to_string(group.value());
}

Error NotHeld(GroupId group, raft::Index index) {
  return {ErrorCode::kNotFound, EntryName(group, index) + " was trimmed or is not yet on the disk"};
}

Error IsDamaged(GroupId group, raft::Index index) {
  return {ErrorCode::kDataCorrupt, EntryName(group, index) + " is damaged"};
}

Error WasTrimmed(int64_t offset) {
  return {ErrorCode::kOffsetOutOfRange,
          "offset " + std::to_string(offset) + " was trimmed; read from the log's start"};
}

}  // namespace

StoreReads::StoreReads(const Context& context, std::vector<Executor*> readers, Executor* prefetcher)
    : context_(context),
      readers_(std::move(readers)),
      read_ahead_(prefetcher),
      cached_(context.db, &read_ahead_),
      from_device_(context.db, nullptr, SegmentFiles::Source::kDevice) {}

template <class T>
void StoreReads::ReadAndJudge(GroupId group, Executor& reply_to, Callback<T> done,
                              ReadFunction<T> read) {
  Executor& on = NextReader();
  on.Post([this, group, &on, asked_us = on.NowUs(), &reply_to, done = std::move(done),
           read = std::move(read)]() mutable {
    Attempt attempt{group};
    T answer = read(attempt);
    if (attempt.suspect && context_.damage.Find(group, *attempt.suspect)) {
      return Reply<T>(reply_to, std::move(done), IsDamaged(group, *attempt.suspect));
    }
    if (attempt.suspect) {
      if (const auto view = context_.views.Find(group)) {
        EntryChecker(context_.db, group, *view).DropCached(*attempt.suspect);
      }
      attempt = {.group = group, .from_device = true};
      answer = read(attempt);
    }
    latency_.Record(on.NowUs() - asked_us);
    if (!attempt.suspect) return Reply(reply_to, std::move(done), std::move(answer));
    const raft::Index index = *attempt.suspect;
    VerifyNow(group, {index, index}, 1,
              [group, index, &reply_to, done = std::move(done)](Result<Verified> found) mutable {
                Reply<T>(reply_to, std::move(done),
                         !found.ok()          ? found.error()
                         : found->damaged > 0 ? IsDamaged(group, index)
                                              : NotHeld(group, index));
              });
  });
}

void StoreReads::Verify(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                        Callback<Result<Verified>> done) {
  NextReader().Post([this, group, range, max_bytes, &reply_to, done = std::move(done)]() mutable {
    VerifyNow(group, range, max_bytes,
              [&reply_to, done = std::move(done)](Result<Verified> found) mutable {
                Reply(reply_to, std::move(done), std::move(found));
              });
  });
}

void StoreReads::VerifyNow(GroupId group, raft::IndexRange range, size_t max_bytes,
                           Callback<Result<Verified>> done) {
  const auto view = context_.views.Find(group);
  if (!view) return done(Verified());
  Result<Inspection> found = EntryChecker(context_.db, group, *view).Inspect(range, max_bytes);
  if (!found.ok()) return done(found.error());
  raft::Index sound_from = found->entries.first;
  for (const Suspect& suspect : found->suspects) {
    context_.damage.Remove(group, {sound_from, suspect.index - 1});
    sound_from = suspect.index + suspect.span;
  }
  context_.damage.Remove(group, {sound_from, found->entries.last});
  const raft::Index next = found->entries.last + 1;
  Verified verified{.next = next > view->last ? 0 : next, .bytes = found->bytes};
  if (found->suspects.empty()) return done(verified);
  context_.syncer.Run([this, group, verified, suspects = std::move(found->suspects),
                       done = std::move(done)]() mutable {
    const Result<size_t> damaged = context_.syncer.ConfirmDamage(group, suspects);
    if (!damaged.ok()) return done(damaged.error());
    verified.damaged = *damaged;
    done(verified);
  });
}

StoreReads::Entries StoreReads::ReadNow(Attempt& attempt, ReadLimits limits) const {
  const auto view = context_.views.Find(attempt.group);
  if (!view || limits.range.first < view->first || limits.range.first > view->last) {
    return NotHeld(attempt.group, limits.range.first);
  }
  if (attempt.from_device) limits.max_bytes = 1;  // a bad block behind the entry must not fail it
  TRY_ASSIGN(ReadEntries found, ReaderFor(attempt).Read(attempt.group, *view, limits));
  // Entries before a damaged one are sound; the read that begins with it reports it.
  if (found.entries.empty()) attempt.suspect = found.suspect;
  return std::move(found.entries);
}

void StoreReads::Read(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                      Callback<Entries> done) {
  ReadAndJudge<Entries>(group, reply_to, std::move(done), [=, this](Attempt& attempt) {
    return ReadNow(attempt, {range, max_bytes, false});
  });
}

StoreReads::Entries StoreReads::ReadOffsetNow(Attempt& attempt, int64_t offset,
                                              ReadLimits limits) const {
  const auto view = context_.views.Find(attempt.group);
  if (!view || offset >= view->end_offset) return std::vector<raft::Entry>();
  // A read that goes on where another ended needs no search, unless the log has changed since.
  const auto expected = read_ahead_.by_offset.Find(attempt.group, static_cast<uint64_t>(offset));
  if (expected && !attempt.from_device) {
    ReadLimits from_there = limits;
    from_there.range.first = *expected;
    from_there.first_offset = offset;
    TRY_ASSIGN(ReadEntries found, cached_.Read(attempt.group, *view, from_there));
    if (!found.entries.empty()) return std::move(found.entries);
  }
  TRY_ASSIGN(const raft::Index start, cached_.StartForOffset(attempt.group, *view, offset));
  std::optional<EntryRow> holder;
  const auto is_before = [&](raft::IndexRange indices, std::optional<EntryRow> row) {
    if (!row) {
      attempt.suspect = attempt.suspect.value_or(indices.first);
      return true;
    }
    // The damaged rows before this one matter only if one of them may hold the offset.
    const int64_t begin = row->first_offset >= 0 ? row->first_offset : row->end_offset();
    if (begin <= offset) attempt.suspect.reset();
    if (row->end_offset() <= offset) return true;
    holder = std::move(row);
    return false;
  };
  TRY(cached_.VisitAllRows(attempt.group, *view, {start, limits.range.last}, is_before));
  if (!holder) {
    // An empty log whose checkpoint lies beyond the offset has trimmed it, too.
    if (view->last < view->first) return WasTrimmed(offset);
    return std::vector<raft::Entry>();
  }
  if (attempt.suspect || holder->first_offset > offset) return WasTrimmed(offset);
  limits.range.first = holder->entry.first_index();
  return ReadNow(attempt, limits);
}

void StoreReads::ReadOffset(GroupId group, int64_t offset, raft::Index last, size_t max_bytes,
                            Executor& reply_to, Callback<Entries> done) {
  ReadAndJudge<Entries>(group, reply_to, std::move(done), [=, this](Attempt& attempt) {
    return ReadOffsetNow(attempt, offset, {{0, last}, max_bytes, true});
  });
}

Result<OffsetAndTime> StoreReads::FindTimestampNow(Attempt& attempt, int64_t timestamp_ms,
                                                   raft::Index last) const {
  const auto view = context_.views.Find(attempt.group);
  Result<OffsetAndTime> found = OffsetAndTime{};
  if (!view) return found;
  const RocksReader& reader = ReaderFor(attempt);
  TRY_ASSIGN(raft::Index start, reader.StartForTimestamp(attempt.group, *view, timestamp_ms));
  const auto is_older = [&](const raft::Entry& entry) {
    found = FirstRecordAtOrAfter(entry, timestamp_ms);
    return found.ok() && found->offset < 0;
  };
  while (true) {
    TRY_ASSIGN(const auto suspect, reader.Visit(attempt.group, *view, {start, last}, is_older));
    if (!suspect) return found;
    const auto damaged = context_.damage.Find(attempt.group, suspect->first);
    if (!damaged || !damaged->lost) {
      attempt.suspect = suspect->first;
      return found;
    }
    // No repair will come: the search goes on behind it.
    start = (IsShort(*suspect) ? suspect->first : suspect->last) + 1;
  }
}

void StoreReads::FindTimestamp(GroupId group, int64_t timestamp_ms, raft::Index last,
                               Executor& reply_to, Callback<Result<OffsetAndTime>> done) {
  ReadAndJudge<Result<OffsetAndTime>>(
      group, reply_to, std::move(done),
      [=, this](Attempt& attempt) { return FindTimestampNow(attempt, timestamp_ms, last); });
}

void StoreReads::ReadSparse(GroupId group, Executor& reply_to,
                            Callback<Result<std::vector<SparseRow>>> done) {
  NextReader().Post([this, group, &reply_to, done = std::move(done)]() mutable {
    const auto view = context_.views.Find(group);
    Reply(reply_to, std::move(done),
          view ? cached_.Sparse(group, *view) : std::vector<SparseRow>());
  });
}

void StoreReads::ReadAborted(GroupId group, int64_t offset, int64_t end_offset, Executor& reply_to,
                             Callback<Result<std::vector<AbortedTransaction>>> done) {
  NextReader().Post([this, group, offset, end_offset, &reply_to, done = std::move(done)]() mutable {
    Reply(reply_to, std::move(done), AbortedRows(context_.db, group).Read(offset, end_offset));
  });
}

void StoreReads::ReadCheckpoint(GroupId group, Executor& reply_to,
                                Callback<Result<Checkpoint>> done) {
  NextReader().Post([this, group, &reply_to, done = std::move(done)]() mutable {
    Reply(reply_to, std::move(done), cached_.ReadCheckpoint(group));
  });
}

}  // namespace jangada::storage
