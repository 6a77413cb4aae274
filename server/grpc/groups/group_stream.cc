#include "server/grpc/groups/group_stream.h"

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "base/turn_clock.h"
#include "server/groups/partition_of_group.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/stream_call.h"
#include "server/grpc/groups/group_arguments.h"
#include "server/grpc/groups/group_errors.h"
#include "server/grpc/groups/group_member.h"
#include "server/grpc/groups/incremental_member.h"
#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/wire_message.h"

namespace jangada::server::grpc_api {
namespace {

/// Commits that are read and not answered. Beyond, the stream is not read.
constexpr size_t kMaxCommitsInFlight = 64;
/// Messages that the client has not taken yet. Beyond, the stream is not read either.
constexpr size_t kMaxUnheard = 64;
/// A message up to this size counts with its call.
constexpr size_t kSmallBytes = 4 << 10;

class GroupStreamCall final : public StreamCall {
 public:
  GroupStreamCall(ServiceContext& shared, const grpc::CallbackServerContext& context)
      : StreamCall(shared, context), client_host_(HostOf(context.peer())) {}

 private:
  void Begin() override { AdmitStream(v1::GroupMemberRequest::default_instance()); }
  void OnAdmitted() override { Taken(); }
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnEnding(bool is_disconnected) override;
  std::optional<grpc::Status> TryConclude() override;

  void ReadRequest();
  grpc::Status CheckAccess();
  void FindEnd();
  void OnFound(const Result<NodeId>& node);
  MemberVoice Voice();
  void Say(v1::GroupMemberResponse response);
  void GiveUp(const Status& status);
  void Taken();
  void ReadOn();
  void WriteOn();
  std::shared_ptr<MemberEnd> end() {
    const std::lock_guard lock(mutex_);
    return end_;
  }

  const std::string client_host_;
  grpc::ByteBuffer arrived_;                 // the read's
  grpc::ByteBuffer leaving_;                 // the write's
  AddressShares::Share subscription_share_;  // the reads'
  v1::GroupMemberRequest read_;          // the read's, then FindEnd's or the member's, never both
  v1::GroupMemberRequest subscription_;  // the reads'
  std::string group_;                    // written before there is an end

  // Under mutex_.
  std::shared_ptr<MemberEnd> end_;
  std::deque<v1::GroupMemberResponse> said_;  // the front is being written if writing_
  std::deque<AddressShares::Share> commits_;  // read, ack not written
  bool reading_ = true;                       // a read is under way, or its request is being taken
  bool writing_ = false;
};

void GroupStreamCall::OnReadDone(bool ok) {
  if (!ok) return End(grpc::Status::OK);  // it says no more, or its connection broke: who knows
  const TurnClock::GrpcTurn turn;
  shared_.RunByCost(IsCostlyToRead(arrived_), scope_.turn, [self = SharedFrom(this)] {
    self->WhileOpen([&self] { self->ReadRequest(); });
  });
}

void GroupStreamCall::ReadRequest() {
  const std::shared_ptr<MemberEnd> to = end();
  const grpc::Status expanded = Expand(arrived_, shared_.options.max_message_bytes);
  if (!expanded.ok()) return End(expanded);
  const Result<size_t> weight = ParseRequest(arrived_, &read_);
  if (!weight.ok()) return GiveUp(weight.error());
  // The token stays at this node.
  const size_t token_bytes = read_.token().size();
  const bool only_renews =
      token_bytes > 0 && read_.message_case() == v1::GroupMemberRequest::MESSAGE_NOT_SET;
  admission_.Renew(std::exchange(*read_.mutable_token(), {}));
  if (only_renews) return Taken();
  const std::string& client = admission_.caller().host;
  // A heartbeat is small, and must not end a member whose neighbours are busy.
  std::optional share =
      shared_.request_bytes.TryTake(client, *weight > kSmallBytes + token_bytes ? *weight : 0);
  if (!share) return GiveUp(Throttled(shared_, client));
  if (const grpc::Status allowed = CheckAccess(); !allowed.ok()) return End(allowed);
  if (to == nullptr) {
    subscription_share_ = *std::move(share);
    return FindEnd();
  }
  if (read_.has_commit()) {
    const std::lock_guard lock(mutex_);
    commits_.push_back(*std::move(share));
  }
  // Nothing is read after a leave, so the member ends the call. The end of the client's requests
  // would cancel the leave on its way to the coordinator.
  const bool leaves = read_.has_leave();
  to->Take(std::move(read_));
  if (!leaves) Taken();
}

/// Each message needs the rights of the subscription again, so a heartbeat notices their loss.
grpc::Status GroupStreamCall::CheckAccess() {
  if (grpc::Status known = admission_.Reauthenticate(); !known.ok()) return known;
  Status allowed = admission_.Authorize(subscription_);
  if (allowed.ok()) allowed = admission_.Authorize(read_);
  if (read_.has_subscribe() && !subscription_.has_subscribe()) subscription_ = read_;
  return allowed.ok() ? grpc::Status::OK : StatusOf(allowed.error(), nullptr, shared_.broker);
}

/// The first message says where to go. Until that is found nothing more is read.
void GroupStreamCall::FindEnd() {
  if (!read_.has_subscribe()) {
    return GiveUp(
        Error{ErrorCode::kInvalidArgument, "The first message of the stream must be subscribe."});
  }
  if (const Status checked = CheckSubscribe(read_.subscribe()); !checked.ok()) {
    return GiveUp(checked);
  }
  group_ = read_.subscribe().group();
  if (const std::lock_guard lock(mutex_); ending_) return;
  BeginWork();
  shared_.forwarding.FindCoordinator(group_, scope_.WithDeadline(AfterNow(kDefaultCallUs)),
                                     [self = SharedFrom(this)](const Result<NodeId>& node) {
                                       self->OnFound(node);
                                       self->EndWork();
                                     });
}

void GroupStreamCall::OnFound(const Result<NodeId>& node) {
  if (!node.ok()) return GiveUp(node.error());
  const bool here = *node == shared_.broker.self();
  std::shared_ptr<MemberEnd> found;
  if (here && read_.subscribe().incremental()) {
    found = std::make_shared<IncrementalMember>(shared_.broker, client_host_, Voice(), RunAfter,
                                                scope_.owner);
  } else if (here) {
    found = std::make_shared<GroupMember>(shared_.broker, client_host_, Voice(), RunAfter,
                                          scope_.owner);
  } else {
    found = shared_.forwarding.JoinAt(*node, scope_, Voice());
  }
  if (found == nullptr) return GiveUp(ErrorOf(GroupError::kNotCoordinator, group_));
  bool over = false;
  {
    const std::lock_guard lock(mutex_);
    over = ending_.has_value();
    if (!over) end_ = found;
  }
  if (over) return found->Abandon();
  found->Take(std::move(read_));
  Taken();
}

/// Only now may another thread begin the next read: it goes to the same place, and comes after.
void GroupStreamCall::Taken() {
  {
    const std::lock_guard lock(mutex_);
    reading_ = false;
  }
  ReadOn();
}

MemberVoice GroupStreamCall::Voice() {
  return {.send =
              [weak = std::weak_ptr(SharedFrom(this))](v1::GroupMemberResponse response) {
                if (auto call = weak.lock()) call->Say(std::move(response));
              },
          .end =
              [weak = std::weak_ptr(SharedFrom(this))](const Status& status) {
                if (auto call = weak.lock()) call->GiveUp(status);
              }};
}

void GroupStreamCall::Say(v1::GroupMemberResponse response) {
  {
    const std::lock_guard lock(mutex_);
    if (ending_) return;
    admission_.Hide(v1::GroupMemberRequest::descriptor(), &response);
    said_.push_back(std::move(response));
  }
  WriteOn();
}

/// Ends the call with `status`, after what was said before.
void GroupStreamCall::GiveUp(const Status& status) {
  WhileOpen([&] {
    if (status.ok()) return End(grpc::Status::OK);
    const TopicPartition shard = OffsetsPartitionOf(group_, shared_.broker);
    End(StatusOf(status.error(), &shard, shared_.broker));
  });
}

void GroupStreamCall::ReadOn() {
  // Begun under the lock: never after the call was finished.
  const std::lock_guard lock(mutex_);
  const bool room = commits_.size() < kMaxCommitsInFlight && said_.size() < kMaxUnheard;
  if (reading_ || ending_ || !room) return;
  reading_ = true;
  StartRead(&arrived_);
}

void GroupStreamCall::WriteOn() {
  const v1::GroupMemberResponse* message = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (writing_ || disconnected_ || finished_ || said_.empty()) return;
    writing_ = true;
    message = &said_.front();
  }
  leaving_ = ToWire(*message);
  StartWrite(&leaving_);
}

void GroupStreamCall::OnWriteDone(bool ok) {
  if (!ok) OnCancel();
  {
    const std::lock_guard lock(mutex_);
    writing_ = false;
    if (said_.front().has_commit_ack() && !commits_.empty()) commits_.pop_front();
    said_.pop_front();
  }
  WriteOn();
  ReadOn();
  FinishIfOver();
}

void GroupStreamCall::OnEnding(bool /*is_disconnected*/) {
  scope_.cancellation->Cancel();
  if (const std::shared_ptr<MemberEnd> to = end()) to->Abandon();
}

std::optional<grpc::Status> GroupStreamCall::TryConclude() {
  return !writing_ && (disconnected_ || said_.empty()) ? ending_ : std::nullopt;
}

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartGroupStream(
    ServiceContext& shared, const grpc::CallbackServerContext& context) {
  return StreamCall::Start<GroupStreamCall>(shared, context);
}

TopicPartition OffsetsPartitionOf(const std::string& group, const Broker& broker) {
  const auto topic = broker.metadata()->FindTopic(kGroupsTopic);
  const size_t shards = topic == nullptr ? 0 : topic->partitions.size();
  return {kGroupsTopic,
          shards == 0 ? 0 : groups::OffsetsPartitionOf(group, static_cast<int32_t>(shards))};
}

std::string HostOf(const std::string& peer) {
  const size_t begin = peer.find(':');
  const size_t end = peer.rfind(':');
  if (begin == std::string::npos || begin == end) return "/" + peer;
  return "/" + peer.substr(begin + 1, end - begin - 1);
}

}  // namespace jangada::server::grpc_api
