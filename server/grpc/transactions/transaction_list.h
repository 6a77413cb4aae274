// Transactions.List: asks every node for the ids that it coordinates, and puts the answers
// together. Any thread; never blocks.
#pragma once

#include "jangada/v1/transaction.pb.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

void ServeListTransactions(UnaryCall* call, const v1::ListTransactionsRequest* request,
                           v1::ListTransactionsResponse* response);

}  // namespace jangada::server::grpc_api
