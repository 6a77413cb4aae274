#include "server/grpc/log/consume_call.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/troubles.h"
#include "base/turn_clock.h"
#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/stream_call.h"
#include "server/grpc/log/cursor.h"
#include "server/grpc/log/cursor_lookup.h"
#include "server/grpc/log/quiet_stream.h"
#include "server/grpc/log/quota_pacer.h"
#include "server/grpc/log/stalled_write.h"

namespace jangada::server::grpc_api {
namespace {

/// For a longer pause a call gives back the records that it has fetched.
constexpr int64_t kShortPauseUs = 100'000;

constexpr troubles::Trouble kPausedStreamCancelled = {
    .kind = "answers_held_back",
    .severity = troubles::Severity::kNotice,
    .what = "cancelled Consume streams whose clients did not read",
    .impact = "other consumers needed their memory; their clients must open them again",
    .next = "find the consumer that does not read, or give the node more memory"};

class ConsumeCall final : public StreamCall {
 public:
  ConsumeCall(ServiceContext& shared, const grpc::CallbackServerContext& context)
      : StreamCall(shared, context), context_(context) {}

 private:
  void Begin() override { StartRead(&arrived_); }
  void OnReadDone(bool ok) override;
  void OnAdmitted() override;
  void OnWriteDone(bool ok) override;
  void OnEnding(bool /*is_disconnected*/) override { scope_.cancellation->Cancel(); }
  std::optional<grpc::Status> TryConclude() override;

  // A cursor belongs to one of: its one question to the forwarding broker (LookUp or Fetch), the
  // queue of ready ones, or the pump that cuts a response from it. So its fields need no lock.
  void OnCursors(Result<std::deque<Cursor>> cursors);
  void Open(Cursor* cursor);
  void FollowTopic(Cursor* cursor);
  void Advance(Cursor* cursor);
  void AdvanceAfter(int64_t pause_us, Cursor* cursor);
  void AwaitRoom(Cursor* cursor);
  void LookUp(Cursor* cursor);
  void Fetch(Cursor* cursor);
  void OnFetched(Cursor* cursor, Result<FetchResult> result);
  void Restart(Cursor* cursor, const Error& error);
  void Enqueue(Cursor* cursor);
  AnswerBudget::Share NewShare() const {
    return shared_.consume_bytes.ShareOf(admission_.caller().host);
  }

  void Pump();
  bool WriteNext(Cursor* cursor);
  bool CutNext(Cursor* cursor);
  void Pause();
  void OnPauseOver();
  void ParkAll();
  bool Park(Cursor* cursor);
  void UnparkOne();
  void WatchWrite();
  void CheckWriteLater();
  void CheckWrite();

  void Fail(const Error& error, const TopicPartition* where) {
    End(StatusOf(error, where, shared_.broker));
  }

  const grpc::CallbackServerContext& context_;
  grpc::ByteBuffer arrived_;    // the read's
  v1::ConsumeRequest request_;  // constant once it has arrived
  const QuotaPacer pacer_{shared_, admission_, scope_, quotas::Direction::kFetch};
  const CursorLookup lookup_{shared_.forwarding, admission_, scope_, request_};
  std::atomic<size_t> fetch_bytes_ = 0;  // of one fetch; it shrinks as cursors are added
  grpc::ByteBuffer response_;            // the pump's, then the write's
  AnswerBudget::Share written_;          // the same: for what the response was cut from
  QuotaPause pause_;                     // the pump's: before the next response
  QuietStream quiet_;

  // Under mutex_.
  std::deque<Cursor> cursors_;  // only grows, so pointers to them stay valid
  std::deque<Cursor*> ready_;   // cursors with something to write, first come first served
  std::deque<Cursor*> parked_;  // cursors that must fetch again what they gave back for a pause
  bool parks_ = false;          // a long pause is under way, for the quota or by the client
  bool unparking_ = false;      // a parked cursor has just begun to fetch
  size_t open_ = 0;             // cursors that have not ended
  bool writing_ = false;        // the pump is at work, or a write is
  StalledWrite stalled_write_{shared_.options.reader_pause_us};
  bool checks_write_ = false;  // CheckWrite will run
};

void ConsumeCall::OnReadDone(bool ok) {
  const TurnClock::GrpcTurn turn;
  AdmitRequest(ok, arrived_, &request_);
}

void ConsumeCall::OnAdmitted() {
  if (const Status checked = CheckConsume(request_); !checked.ok()) {
    return Fail(checked.error(), nullptr);
  }
  BeginWork();
  shared_.forwarding.Resolve<std::deque<Cursor>>(
      scope_, [this](const ClusterMetadata& metadata) { return CursorsFrom(request_, metadata); },
      [call = SharedFrom(this)](Result<std::deque<Cursor>> cursors) {
        call->OnCursors(std::move(cursors));
      });
}

void ConsumeCall::OnCursors(Result<std::deque<Cursor>> cursors) {
  const Status same = CheckNotRestoredSince(request_.cluster_id(), shared_.broker);
  if (!same.ok() || !cursors.ok()) {
    Fail(same.ok() ? cursors.error() : same.error(), nullptr);
    return EndWork();
  }
  pause_ = pacer_.PauseFor(pacer_.DebtUs());
  std::vector<Cursor*> first;  // cursors_ may grow as soon as one of them runs
  {
    const std::lock_guard lock(mutex_);
    cursors_ = std::move(*cursors);
    for (Cursor& cursor : cursors_) Open(first.emplace_back(&cursor));
  }
  for (Cursor* cursor : first) Advance(cursor);
  EndWork();
}

/// REQUIRES: mutex_ is held.
void ConsumeCall::Open(Cursor* cursor) {
  cursor->share = NewShare();
  ++open_;
  fetch_bytes_ = std::min(std::max(kMaxConsumeBytesAhead / cursors_.size(), kMinFetchBytes),
                          *FetchBytesOf("max_response_bytes", request_.max_response_bytes()));
}

/// Opens cursors for the partitions that were added to this one's topic.
void ConsumeCall::FollowTopic(Cursor* cursor) {
  if (!cursor->topic_partitions) return;
  const int32_t partitions = PartitionsOfTopic(*cursor, *shared_.broker.metadata());
  if (partitions <= *cursor->topic_partitions) return;
  cursor->topic_partitions = partitions;
  std::unique_lock lock(mutex_);
  const Result<std::vector<Cursor*>> added = AddCursors(*cursor, partitions, &cursors_);
  if (added.ok()) std::ranges::for_each(*added, [this](Cursor* one) { Open(one); });
  lock.unlock();
  if (!added.ok()) return Fail(added.error(), nullptr);
  for (Cursor* one : *added) Advance(one);
}

/// The cursor's next question, or its turn to write.
void ConsumeCall::Advance(Cursor* cursor) {
  if (scope_.cancellation->cancelled()) return;
  if (CursorLookup::IsNeeded(*cursor)) return LookUp(cursor);
  if (cursor->AtEnd()) return Enqueue(cursor);
  if (cursor->IsHeldBack() && scope_.MicrosLeft() <= 0) {
    return Fail(HeldBackError(*cursor), &cursor->where);
  }
  Fetch(cursor);
}

void ConsumeCall::LookUp(Cursor* cursor) {
  BeginWork();
  lookup_.Run(cursor, [self = SharedFrom(this), cursor](const Status& status) {
    status.ok() ? self->Advance(cursor) : self->Restart(cursor, status.error());
    self->EndWork();
  });
}

void ConsumeCall::Fetch(Cursor* cursor) {
  // Room is kept for what is known to be there. At the end a fetch may wait for long: it asks for
  // little, and the next one knows more.
  cursor->fetch_bytes = fetch_bytes_;
  size_t max_bytes = std::min(cursor->fetch_bytes, kMinFetchBytes);
  if (cursor->next_offset < cursor->readable_end) {
    const size_t least = std::max(max_bytes, cursor->refused_bytes);
    cursor->share.Reserve(std::max(cursor->fetch_bytes, least), least);
    if (cursor->share.bytes() == 0) return AwaitRoom(cursor);
    max_bytes = std::min(cursor->fetch_bytes, cursor->share.bytes());
  }
  BeginWork();
  server::FetchRequest fetch{.where = cursor->where,
                             .offset = cursor->next_offset,
                             .max_bytes = pacer_.LimitFetch(max_bytes),
                             .min_bytes = 1,
                             .max_wait_us = cursor->owes_position ? 0 : cursor->poll_us,
                             .topic_id = cursor->topic_id,
                             .downloads = pacer_.GateOfDownloads()};
  shared_.forwarding.Fetch(std::move(fetch), request_.isolation(), scope_,
                           [self = SharedFrom(this), cursor](Result<FetchResult> result) {
                             self->OnFetched(cursor, std::move(result));
                             self->EndWork();
                           });
}

void ConsumeCall::OnFetched(Cursor* cursor, Result<FetchResult> result) {
  // After the read, so that no record leaves that was written after a right was taken away.
  if (const grpc::Status known = admission_.Reauthenticate(); !known.ok()) return End(known);
  const Status allowed = admission_.AuthorizeTopic(cursor->where.topic);
  if (!allowed.ok()) return Fail(allowed.error(), &cursor->where);
  if (!result.ok()) return Restart(cursor, result.error());
  cursor->NoteEnds(*result, request_.isolation());
  FollowTopic(cursor);
  size_t bytes = 0;
  for (const FetchedBatch& batch : result->batches) bytes += batch.bytes.size();
  const bool has_room = cursor->share.TryResize(bytes);
  cursor->refused_bytes = has_room ? 0 : result->batches.front().bytes.size();
  if (!has_room) return AwaitRoom(cursor);
  const bool moved = result->next_offset > cursor->next_offset;
  cursor->fetched_end = moved ? result->next_offset : 0;
  std::move(result->batches.begin(), result->batches.end(), std::back_inserter(cursor->fetched));
  if (quiet_.TakeTurn()) cursor->owes_position = true;
  if (moved || !cursor->fetched.empty() || cursor->owes_position) return Enqueue(cursor);
  AdvanceAfter(kFirstBackoffUs, cursor);  // nothing came: ask again, though never in a tight circle
}

/// A failed question ends the call, unless the leader only had no room or has not heard of a new
/// partition yet, or the client said where to go on when records are gone.
void ConsumeCall::Restart(Cursor* cursor, const Error& error) {
  const bool is_too_new =
      error.code == ErrorCode::kUnknownTopic && cursor->was_added &&
      cursor->where.partition < PartitionsOfTopic(*cursor, *shared_.broker.metadata());
  if (error.code == ErrorCode::kThrottled || is_too_new) return AdvanceAfter(kMaxBackoffUs, cursor);
  // A forwarded fetch is given up shortly before the deadline.
  if (cursor->IsHeldBack() && scope_.MicrosLeft() <= kMaxBackoffUs) {
    return Fail(HeldBackError(*cursor), &cursor->where);
  }
  if (error.code == ErrorCode::kUnavailable && scope_.MicrosLeft() <= 0)  // the leader is not asked
    return Fail({ErrorCode::kTimeout, "The call has reached its deadline."}, nullptr);
  const bool reset = error.code == ErrorCode::kOffsetOutOfRange &&
                     request_.out_of_range() >= v1::OUT_OF_RANGE_EARLIEST;
  if (!reset) return Fail(error, &cursor->where);
  cursor->start_at =
      request_.out_of_range() == v1::OUT_OF_RANGE_EARLIEST ? kEarliestOffset : kLatestOffset;
  AdvanceAfter(kFirstBackoffUs, cursor);
}

void ConsumeCall::AdvanceAfter(int64_t pause_us, Cursor* cursor) {
  cursor->share.ShrinkTo(0);
  BeginWork();
  RunAfter(pause_us, [self = SharedFrom(this), cursor] {
    self->Advance(cursor);
    self->EndWork();
  });
}

/// A call whose client does not read stops asking, or it would count as a reader that lacks room.
void ConsumeCall::AwaitRoom(Cursor* cursor) {
  cursor->share.ShrinkTo(0);
  {
    const std::lock_guard lock(mutex_);
    if (stalled_write_.has_released()) return parked_.push_back(cursor);
  }
  AdvanceAfter(kMaxBackoffUs, cursor);
}

void ConsumeCall::Enqueue(Cursor* cursor) {
  {
    const std::lock_guard lock(mutex_);
    if (!parks_ || !Park(cursor)) ready_.push_back(cursor);
    unparking_ = false;
    if (writing_) return;  // its end looks here again
  }
  // Cutting decodes and copies: not on the thread that answers for a shard.
  RunAfter(0, [self = SharedFrom(this)] { self->Pump(); });
}

/// Writes one response, of the cursor that has waited longest.
void ConsumeCall::Pump() {
  while (true) {
    Cursor* next = nullptr;
    bool pauses = false;
    {
      const std::lock_guard lock(mutex_);
      if (writing_ || finished_ || ending_ || (ready_.empty() && parked_.empty())) return;
      pauses = pacer_.LeftOf(pause_) > 0;
      if (!pauses && !ready_.empty()) {
        next = ready_.front();
        ready_.pop_front();
      }
      writing_ = pauses || next != nullptr;
    }
    if (pauses) return Pause();
    if (next == nullptr) return UnparkOne();
    if (IsCostlyToServe(next->fetched, request_.format()) && shared_.options.workers) {
      return shared_.options.workers->Submit(scope_.turn, [self = SharedFrom(this), next] {
        if (!self->WriteNext(next)) self->Pump();
      });
    }
    if (WriteNext(next)) return;
  }
}

/// False: nothing is being written, and the pump is free again.
bool ConsumeCall::WriteNext(Cursor* cursor) {
  cursor->was_parked = false;
  if (!scope_.cancellation->cancelled() && CutNext(cursor)) {
    pause_ = pacer_.PauseFor(pacer_.Charge(response_.Length()).debt_us);
    if (pacer_.LeftOf(pause_) <= kShortPauseUs) UnparkOne();
    quiet_.OnResponse();
    WatchWrite();
    StartWrite(&response_);
    return true;
  }
  {
    const std::lock_guard lock(mutex_);
    writing_ = false;
  }
  FinishIfOver();
  return false;
}

void ConsumeCall::Pause() {
  if (pacer_.LeftOf(pause_) > kShortPauseUs) {
    const std::lock_guard lock(mutex_);
    ParkAll();
  }
  pacer_.Await(pause_, [self = SharedFrom(this)] { self->OnPauseOver(); });
}

/// REQUIRES: mutex_ is held.
void ConsumeCall::ParkAll() {
  parks_ = true;
  std::erase_if(ready_, [this](Cursor* cursor) { return Park(cursor); });
}

/// Gives back the cursor's records, so that other readers have their room during a pause. A cursor
/// does that once before each response, or a slow one would never have its turn.
/// REQUIRES: mutex_ is held.
bool ConsumeCall::Park(Cursor* cursor) {
  if (cursor->fetched.empty() || std::exchange(cursor->was_parked, true)) return false;
  cursor->fetched.clear();
  cursor->fetched_end = 0;
  cursor->share.ShrinkTo(0);
  parked_.push_back(cursor);
  return true;
}

/// One at a time, since the next pause may come after one response. The next follows after a while
/// in any case, since this one's leader may be away.
void ConsumeCall::UnparkOne() {
  Cursor* cursor = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (finished_ || parked_.empty() || std::exchange(unparking_, true)) return;
    cursor = parked_.front();
    parked_.pop_front();
    ++working_;
  }
  Advance(cursor);
  RunAfter(kMaxBackoffUs, [self = SharedFrom(this)] {
    {
      const std::lock_guard lock(self->mutex_);
      self->unparking_ = false;
    }
    self->Pump();
    self->EndWork();
  });
}

/// One timer serves all writes that follow each other.
void ConsumeCall::WatchWrite() {
  {
    const std::lock_guard lock(mutex_);
    stalled_write_.OnBegun(response_.Length(), Now());
    if (std::exchange(checks_write_, true)) return;
  }
  CheckWriteLater();
}

void ConsumeCall::CheckWriteLater() {
  RunAfter(StalledWrite::kStalledUs, [weak = std::weak_ptr(SharedFrom(this))] {
    if (const auto self = weak.lock()) self->WhileOpen([&self] { self->CheckWrite(); });
  });
}

void ConsumeCall::CheckWrite() {
  const uint64_t last_shortage = shared_.consume_bytes.LastShortageBy(admission_.caller().host);
  std::unique_lock lock(mutex_);
  checks_write_ = stalled_write_.is_under_way();
  if (!checks_write_) return;
  const StalledWrite::Action action = stalled_write_.Check(last_shortage, Now());
  if (action == StalledWrite::Action::kRelease) ParkAll();
  lock.unlock();
  if (action != StalledWrite::Action::kCancel) return CheckWriteLater();
  troubles::Note(kPausedStreamCancelled, "the last from " + admission_.caller().host);
  context_.TryCancel();  // a status of ours would wait behind the write
}

void ConsumeCall::OnPauseOver() {
  {
    const std::lock_guard lock(mutex_);
    writing_ = parks_ = false;
  }
  Pump();
  FinishIfOver();
}

/// False: there is nothing to write of this cursor just now.
bool ConsumeCall::CutNext(Cursor* cursor) {
  const int64_t from = cursor->next_offset;
  auto response = CutFrom(cursor, request_);
  if (!response.ok()) {
    Fail(response.error(), &cursor->where);
    return false;
  }
  const bool is_owed = std::exchange(cursor->owes_position, false);
  response_.Swap(&response->wire);
  written_ = NewShare();
  if (cursor->ended || cursor->fetched.empty()) std::swap(written_, cursor->share);
  written_.GrowTo(response->held_bytes);
  if (cursor->ended) {
    const std::lock_guard lock(mutex_);
    --open_;
    return true;
  }
  // A response without records tells where reading goes on, behind markers and aborted records.
  const bool empty = !is_owed && cursor->next_offset == from && !response->has_records;
  if (cursor->fetched.empty()) {
    Advance(cursor);  // fetches ahead while the response is being written
  } else {
    const std::lock_guard lock(mutex_);
    ready_.push_back(cursor);
  }
  if (empty) written_ = {};
  return !empty;
}

void ConsumeCall::OnWriteDone(bool ok) {
  const TurnClock::GrpcTurn turn;
  response_.Clear();
  written_ = {};
  if (!ok) OnCancel();
  {
    const std::lock_guard lock(mutex_);
    stalled_write_.OnDone();
    writing_ = parks_ = false;
  }
  Pump();
  FinishIfOver();
}

/// The call is over when it has failed or every cursor has ended.
std::optional<grpc::Status> ConsumeCall::TryConclude() {
  if (writing_ || (!ending_ && open_ > 0)) return std::nullopt;
  written_ = {};
  for (Cursor& cursor : cursors_) cursor.share = {};
  return ending_.value_or(grpc::Status::OK);
}

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartConsume(
    ServiceContext& shared, const grpc::CallbackServerContext& context) {
  return StreamCall::Start<ConsumeCall>(shared, context);
}

}  // namespace jangada::server::grpc_api
