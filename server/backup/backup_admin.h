// BackupAdmin: what operators ask of the backup; backup.proto describes the calls. Any thread.
// `done` runs once, on an unspecified thread.
#pragma once

#include "base/callback.h"
#include "base/result.h"
#include "jangada/v1/backup.pb.h"

namespace jangada::server {

class BackupAdmin {
 public:
  virtual ~BackupAdmin() = default;

  virtual void Describe(Callback<Result<v1::DescribeBackupResponse>> done) = 0;
  virtual void PlanRestore(v1::PlanRestoreRequest request,
                           Callback<Result<v1::RestorePlan>> done) = 0;
  /// `token_key`: fresh random bytes, which sign the tokens of the restored users.
  virtual void ApplyRestore(v1::ApplyRestoreRequest request, std::string token_key,
                            Callback<Result<v1::ApplyRestoreResponse>> done) = 0;
  virtual void TakeOver(v1::TakeOverBackupRequest request,
                        Callback<Result<v1::TakeOverBackupResponse>> done) = 0;
  virtual void Erase(Callback<Result<v1::EraseBackupResponse>> done) = 0;
  virtual void Verify(v1::VerifyBackupRequest request, Callback<Result<v1::Verification>> done) = 0;

  /// This node's part, as of its last round. Cheap.
  virtual v1::NodeBackup Report() const = 0;
};

}  // namespace jangada::server
