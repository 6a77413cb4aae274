// The calls of the service Recovery, each to one node and no other. Blocks; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "jangada/client.h"
#include "jangada/v1/backup.pb.h"
#include "jangada/v1/recovery.pb.h"

namespace jangada::client {

class Channels;

class RecoveryCalls {
 public:
  explicit RecoveryCalls(Client& client);

  /// Neither kUnavailable nor kTimeout says whether a process listens there.
  Result<v1::SurveyResponse> Survey(const std::string& address, int64_t timeout_ms);
  /// Whether gRPC has a connection to the node within that time.
  bool AwaitConnection(const std::string& address, int64_t timeout_ms);
  Status ContinueAlone(const std::string& address, const v1::ContinueAloneRequest& request,
                       int64_t timeout_ms);
  /// Answers how many it aborted.
  Result<uint64_t> AbortTransactions(const std::string& address,
                                     const v1::AbortTransactionsRequest& request,
                                     int64_t timeout_ms);
  /// Answers where to go on; 0: nowhere.
  Result<uint64_t> CheckReplica(const std::string& address, const v1::CheckReplicaRequest& request,
                                int64_t timeout_ms);
  Status GiveUpLost(const std::string& address, const v1::GiveUpLostRequest& request,
                    int64_t timeout_ms);
  Status PlaceReplicas(const std::string& address, const v1::PlaceReplicasRequest& request,
                       int64_t timeout_ms);
  /// Of the service Backup: what the bucket holds. It needs no majority either.
  Result<v1::RestorePlan> PlanRestore(const std::string& address,
                                      const v1::PlanRestoreRequest& request, int64_t timeout_ms);

 private:
  Channels& channels_;
};

}  // namespace jangada::client
