// The service Backup: describes, restores, takes over, erases and verifies the backup in a bucket.
// Its calls have no time limit of the node's, because a plan may take minutes.
#include <utility>

#include "jangada/v1/backup.grpc.pb.h"
#include "server/backup/backup_admin.h"
#include "server/grpc/services.h"
#include "server/security/crypto.h"
#include "server/security/security_state.h"

namespace jangada::server::grpc_api {
namespace {

/// A callback that ends `call` with the message that it is given.
template <class Response>
Callback<Result<Response>> AnswerWithMessage(UnaryCall* call, Response* response) {
  return call->ContinueWith<Result<Response>>([call, response](Result<Response> answer) {
    if (!answer.ok()) return call->Fail(answer.error());
    *response = *std::move(answer);
    call->Answer();
  });
}

void ServeDescribeBackup(UnaryCall* call, const v1::DescribeBackupRequest*,
                         v1::DescribeBackupResponse* response) {
  call->options().backup_admin->Describe(AnswerWithMessage(call, response));
}

void ServePlanRestore(UnaryCall* call, const v1::PlanRestoreRequest* request,
                      v1::RestorePlan* response) {
  if (request->until_ms() < 0) {
    return call->Fail({ErrorCode::kInvalidArgument,
                       "until_ms must be milliseconds since 1970, or 0 for the newest moment."});
  }
  call->options().backup_admin->PlanRestore(*request, AnswerWithMessage(call, response));
}

void ServeApplyRestore(UnaryCall* call, const v1::ApplyRestoreRequest* request,
                       v1::ApplyRestoreResponse* response) {
  if (!request->has_plan()) {
    return call->Fail({ErrorCode::kInvalidArgument, "plan is missing: PlanRestore makes one."});
  }
  call->options().backup_admin->ApplyRestore(
      *request, security::RandomBytes(security::kTokenKeyBytes), AnswerWithMessage(call, response));
}

void ServeTakeOverBackup(UnaryCall* call, const v1::TakeOverBackupRequest* request,
                         v1::TakeOverBackupResponse* response) {
  call->options().backup_admin->TakeOver(*request, AnswerWithMessage(call, response));
}

void ServeEraseBackup(UnaryCall* call, const v1::EraseBackupRequest*,
                      v1::EraseBackupResponse* response) {
  call->options().backup_admin->Erase(AnswerWithMessage(call, response));
}

void ServeVerifyBackup(UnaryCall* call, const v1::VerifyBackupRequest* request,
                       v1::Verification* response) {
  call->options().backup_admin->Verify(*request, AnswerWithMessage(call, response));
}

}  // namespace

void AddBackupService(Router& router) {
  router.AddService<v1::Backup>();
  router.AddUnary(ServeDescribeBackup);
  router.AddUnary(ServePlanRestore);
  router.AddUnary(ServeApplyRestore);
  router.AddUnary(ServeTakeOverBackup);
  router.AddUnary(ServeEraseBackup);
  router.AddUnary(ServeVerifyBackup);
}

}  // namespace jangada::server::grpc_api
