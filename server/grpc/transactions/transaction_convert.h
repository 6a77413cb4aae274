// Transactions between the protocol's messages and the broker's values. Each wrong argument gets a
// sentence that names the field. Pure; any thread.
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "jangada/v1/transaction.pb.h"
#include "server/groups/requests.h"
#include "server/transactions/requests.h"

namespace jangada::server::grpc_api {

Result<InitTransactions> InitFrom(const v1::InitTransactionsRequest& request);
Result<StageOffsets> StageFrom(const v1::CommitTransactionOffsetsRequest& request);
Result<EndTransaction> EndFrom(const v1::EndTransactionRequest& request);
Result<AbortTransaction> AbortFrom(const v1::AbortTransactionRequest& request);

void ToProto(const ProducerIdentity& producer, v1::ProducerIdentity* out);
void ToProto(const TransactionDescription& description, NodeId coordinator,
             v1::TransactionInfo* out);

}  // namespace jangada::server::grpc_api
