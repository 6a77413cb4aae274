#include "client/admin/backup.h"

#include "client/routing/ask.h"

namespace jangada::client {
namespace {

/// As Ask, but a node that has taken the call may work on it for long. Refusals are repeated only
/// for the usual time, so a bucket that is away is reported soon.
template <class Response>
Reply<Response> AskForWork(const BackupCalls& calls, CallKind kind, const Message& request) {
  Core& core = calls.client.core();
  return AskWith<Response>(core, kind, calls.timeout_ms, [&](const CallTarget& target) {
    return core.channels.Call<Response>({target.node, BoundedMs(calls.working_ms)}, request);
  });
}

}  // namespace

Result<v1::DescribeBackupResponse> BackupCalls::Describe() const {
  TRY_ASSIGN(auto backup, Ask<v1::DescribeBackupResponse>(client.core(), CallKind::kSlow,
                                                          timeout_ms, v1::DescribeBackupRequest()));
  return backup;
}

Result<v1::RestorePlan> BackupCalls::PlanRestore(const v1::PlanRestoreRequest& request) const {
  TRY_ASSIGN(auto plan, AskForWork<v1::RestorePlan>(*this, CallKind::kSlow, request));
  return plan;
}

Status BackupCalls::ApplyRestore(const v1::ApplyRestoreRequest& request) const {
  return AskForWork<v1::ApplyRestoreResponse>(*this, CallKind::kChange, request).status();
}

Result<uint32_t> BackupCalls::TakeOver(const v1::TakeOverBackupRequest& request) const {
  TRY_ASSIGN(const auto response,
             AskForWork<v1::TakeOverBackupResponse>(*this, CallKind::kChangeOnce, request));
  return response.generation();
}

Result<int64_t> BackupCalls::Erase() const {
  TRY_ASSIGN(const auto response,
             Ask<v1::EraseBackupResponse>(client.core(), CallKind::kChange, timeout_ms,
                                          v1::EraseBackupRequest()));
  return response.erase_ms();
}

Result<std::string> BackupCalls::FindVerifier() const {
  Core& core = client.core();
  std::string address;
  const auto ask = [&](const CallTarget& target) {
    address = target.node;
    return core.channels.Call<v1::Verification>(target, v1::VerifyBackupRequest());
  };
  TRY(AskWith<v1::Verification>(core, CallKind::kSlow, timeout_ms, ask).status());
  return address;
}

Result<v1::Verification> BackupCalls::Verify(const std::string& address,
                                             const v1::VerifyBackupRequest& request) const {
  TRY_ASSIGN(auto verification, client.core().channels.Call<v1::Verification>(
                                    {address, BoundedMs(timeout_ms)}, request));
  return verification;
}

}  // namespace jangada::client
