#include "server/replication/cleaning_calls.h"

#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr const char* kCleanedMethod = "replica.cleaned";

}  // namespace

bool IsCleaningCall(const PeerCall& call) { return call.method == kCleanedMethod; }

PeerCall EncodeCleaningQuestion(GroupId group) {
  return {kCleanedMethod, fields::Encode(CleaningQuestion{group})};
}

Result<GroupId> DecodeCleaningQuestion(const PeerCall& call) {
  TRY_ASSIGN(const CleaningQuestion question,
             fields::Decode<CleaningQuestion>(call.payload.view()));
  return question.group;
}

Bytes EncodeCleaningReport(const CleaningReport& report) { return fields::Encode(report); }

Result<CleaningReport> DecodeCleaningReport(const Result<Bytes>& answer) {
  if (!answer.ok()) return answer.error();
  return fields::Decode<CleaningReport>(answer->view());
}

}  // namespace jangada::server
