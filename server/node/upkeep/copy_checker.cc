#include "server/node/upkeep/copy_checker.h"

#include <utility>

#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr const char* kMethod = "replica.check";
constexpr size_t kCheckStepBytes = 4 << 20;
constexpr int64_t kAnswerTimeoutUs = 30'000'000;

}  // namespace

void CopyChecker::Check(NodeId node, const CopyQuestion& question,
                        Callback<Result<CopyAnswer>> done) {
  auto back = [this, done = std::move(done)](Result<CopyAnswer> answer) mutable {
    context_.executor.Post([done = std::move(done), answer = std::move(answer)]() mutable {
      done(std::move(answer));
    });
  };
  if (node == context_.self) return CheckHere(question, std::move(back));
  context_.transport.Call(node, {kMethod, fields::Encode(question)}, kAnswerTimeoutUs,
                          [back = std::move(back)](const Result<Bytes>& bytes) mutable {
                            if (!bytes.ok()) return back(bytes.error());
                            back(fields::Decode<CopyAnswer>(bytes->view()));
                          });
}

bool CopyChecker::IsCall(const PeerCall& call) { return call.method == kMethod; }

void CopyChecker::Answer(const PeerCall& call, Callback<Result<Bytes>> reply) {
  const Result<CopyQuestion> question = fields::Decode<CopyQuestion>(call.payload.view());
  if (!question.ok()) return reply(question.error());
  CheckHere(*question, [reply = std::move(reply)](const Result<CopyAnswer>& answer) mutable {
    if (!answer.ok()) return reply(answer.error());
    reply(fields::Encode(*answer));
  });
}

void CopyChecker::CheckHere(const CopyQuestion& question, Callback<Result<CopyAnswer>> done) {
  auto on_verified = [this, question, done = std::move(done)](const auto& verified) mutable {
    if (!verified.ok()) return done(verified.error());
    CopyAnswer answer{.next = verified->next > question.last ? 0 : verified->next};
    context_.with_replica(question.group, [this, group = question.group, answer,
                                           done = std::move(done)](Replica* replica) mutable {
      if (replica == nullptr) return done(answer);
      const bool is_sound = !context_.store.damage().FindFrom(group, 0);
      if (!is_sound) replica->OnDamageChecked();
      const raft::RaftStatus status = replica->status();
      const ReplicaVitals vitals = replica->vitals();
      answer.last = status.last.index;
      answer.is_whole = is_sound && !vitals.repairing && vitals.has_leader &&
                        vitals.lag_entries <= kSmallLagEntries;
      done(answer);
    });
  };
  context_.store.Verify(question.group, {question.first, question.last}, kCheckStepBytes,
                        context_.executor, std::move(on_verified));
}

}  // namespace jangada::server
