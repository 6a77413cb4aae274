#include "tests/sim/pipeline_member.h"

#include <utility>

#include "server/broker/group_broker.h"
#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

using history::Offset;
using server::Broker;
using server::GroupError;
using server::JoinedGroup;
using server::SyncedGroup;

constexpr int64_t kSessionMs = 1'000;
constexpr int64_t kHeartbeatUs = 150'000;
constexpr int64_t kPipelineRetryUs = 50'000;
constexpr int64_t kWaitForStableUs = 200'000;
constexpr const char* kProtocolType = "pipeline";

/// An answer whose error says to go elsewhere or to try again becomes an Error.
template <class Answer>
Callback<Answer> AsResult(Callback<Result<Answer>> reply) {
  return [reply = std::move(reply)](Answer answer) mutable {
    const Status status = StatusOf(answer.error);
    if (status.ok() || answer.error == GroupError::kUnknownMember) return reply(std::move(answer));
    reply(status.error());
  };
}

}  // namespace

PipelineMember::PipelineMember(ClientContext& context, TransactionWatch& watch, Random random)
    : context_(context),
      watch_(watch),
      random_(random),
      routes_(context, Random(random_.Next())),
      reads_(context, watch, Random(random_.Next())) {
  member_.group = kPipelineGroup;
}

// ---- as a member ----

void PipelineMember::Later(int64_t delay_us, void (PipelineMember::*step)()) {
  context_.world.After(delay_us, [this, step] {
    if (!finishing_) (this->*step)();
  });
}

void PipelineMember::Join() {
  assigned_.clear();
  Rewind();
  server::JoinGroup request;
  request.group = member_.group;
  request.member_id = member_.member_id;
  request.client_id = "processor";
  request.session_timeout_ms = request.rebalance_timeout_ms = kSessionMs;
  request.protocol_type = kProtocolType;
  // Metadata that differs from the last begins a rebalance.
  request.protocols = {{"rotating", std::to_string(session_)}};
  routes_.Ask<JoinedGroup>(
      Target::OfGroup(member_.group),
      [request](Broker& broker, Callback<Result<JoinedGroup>> reply) {
        broker.groups().Join(request, AsResult(std::move(reply)));
      },
      [this](const Result<JoinedGroup>& joined) {
        if (joined.ok() && joined->error == GroupError::kNone) return Sync(*joined);
        if (joined.ok()) member_.member_id.clear();
        Later(kPipelineRetryUs, &PipelineMember::Join);
      },
      kSessionMs * 1000);
}

/// An assignment has one character for each partition. Each generation moves them all on.
void PipelineMember::Sync(const JoinedGroup& joined) {
  member_.member_id = joined.member_id;
  member_.generation = joined.generation;
  server::SyncGroup request;
  request.group = member_.group;
  request.generation = member_.generation;
  request.member_id = member_.member_id;
  for (const JoinedGroup::Member& member : joined.members) {
    request.assignments.push_back({member.member_id, ""});
  }
  const TopicPlan& input = context_.swarm.transactions.input();
  for (int32_t i = 0; i < input.partitions && !joined.members.empty(); ++i) {
    const size_t owner = static_cast<size_t>(i + joined.generation) % joined.members.size();
    request.assignments[owner].assignment.push_back(static_cast<char>(i));
  }
  routes_.Ask<SyncedGroup>(
      Target::OfGroup(member_.group),
      [request](Broker& broker, Callback<Result<SyncedGroup>> reply) {
        broker.groups().Sync(request, AsResult(std::move(reply)));
      },
      [this, &input](const Result<SyncedGroup>& synced) {
        if (!synced.ok() || synced->error != GroupError::kNone) {
          return Later(kPipelineRetryUs, &PipelineMember::Join);
        }
        for (const char partition : synced->assignment)
          assigned_.push_back({input.name, partition});
        Later(kHeartbeatUs, &PipelineMember::Heartbeat);
      },
      kSessionMs * 1000);
}

void PipelineMember::Heartbeat() {
  if (std::exchange(wants_rebalance_, false)) return Join();
  routes_.Ask<Unit>(
      Target::OfGroup(member_.group),
      [member = member_](Broker& broker, Callback<Result<Unit>> reply) {
        broker.groups().Heartbeat(member,
                                  [reply = AsUnit(std::move(reply))](GroupError error) mutable {
                                    reply(StatusOf(error));
                                  });
      },
      [this](const Result<Unit>& beat) {
        if (!beat.ok() && beat.error().code == ErrorCode::kFailedPrecondition) return Join();
        Later(kHeartbeatUs, &PipelineMember::Heartbeat);
      });
}

// ---- as a reader ----

void PipelineMember::Rewind() {
  ++session_;
  positions_.clear();
  polled_.reset();
}

void PipelineMember::Advance() {
  if (polled_) positions_[polled_->where] = polled_->consumed.to;
}

void PipelineMember::Poll(OnInput done) {
  polled_.reset();
  if (assigned_.empty()) return done(std::nullopt);
  const server::TopicPartition where = OneOf(assigned_, random_);
  if (const auto position = positions_.extract(where)) {
    return Read(where, position.mapped(), std::move(done));
  }
  reads_.FetchGroupOffset(
      where, random_.Chance(1, 2) ? kWaitForStableUs : 0,
      [this, where, session = session_, done = std::move(done)](const Result<Offset>& offset) {
        if (!offset.ok() || session != session_) return done(std::nullopt);
        Read(where, *offset, done);
      });
}

void PipelineMember::Read(const server::TopicPartition& where, Offset from, OnInput done) {
  server::FetchRequest request{.where = where, .offset = from};
  if (random_.Chance(1, 2)) request.max_bytes = 1;
  reads_.Fetch(request, [this, where, from, session = session_,
                         done = std::move(done)](const Result<Offset>& next) {
    if (session != session_) return done(std::nullopt);
    if (!next.ok() || *next == from) {
      positions_[where] = from;
      return done(std::nullopt);
    }
    polled_ = Input{member_, where, {watch_.KeyOf(where), from, *next}};
    done(polled_);
  });
}

}  // namespace jangada::sim
