#include "server/grpc/transactions/transaction_list.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/transaction_broker.h"
#include "server/grpc/forwarding/coordinator_survey.h"
#include "server/grpc/transactions/transaction_convert.h"

namespace jangada::server::grpc_api {
namespace {

using TransactionListing = v1::ListTransactionsResponse;
using TransactionSurvey =
    CoordinatorSurvey<TransactionListing, &TransactionListing::mutable_silent_node_ids>;

constexpr int32_t kDefaultLimit = 1'000;
constexpr int32_t kMaxLimit = 10'000;
/// Below the 4 MiB that gRPC's clients take by default.
constexpr size_t kMaxListingBytes = 3 << 20;
constexpr size_t kMaxListedPartitions = 10;

bool ComesFirst(const v1::TransactionInfo* a, const v1::TransactionInfo* b) {
  if ((a->start_ms() < 0) != (b->start_ms() < 0)) return b->start_ms() < 0;
  if (a->open_ms() != b->open_ms()) return a->open_ms() > b->open_ms();
  return a->transactional_id() < b->transactional_id();
}

/// Moves the first of all `parts` into `out`; each id once, though two nodes may name it while its
/// coordinator changes.
void Merge(TransactionSurvey::Parts& parts, int32_t limit, TransactionListing* out) {
  std::vector<v1::TransactionInfo*> all;
  for (auto& [node, part] : parts) {
    out->mutable_silent_node_ids()->MergeFrom(part.silent_node_ids());
    if (part.truncated()) out->set_truncated(true);
    for (v1::TransactionInfo& info : *part.mutable_transactions()) all.push_back(&info);
  }
  std::ranges::sort(all, ComesFirst);
  std::set<std::string> seen;
  size_t bytes = 0;
  for (v1::TransactionInfo* info : all) {
    if (!seen.insert(info->transactional_id()).second) continue;
    bytes += info->ByteSizeLong();
    if (out->transactions_size() == limit || bytes > kMaxListingBytes) {
      return out->set_truncated(true);
    }
    *out->add_transactions() = std::move(*info);
  }
}

void ListHere(UnaryCall* call, bool include_ended, Callback<Result<TransactionListing>> done) {
  using Listed = Result<std::vector<TransactionDescription>>;
  auto convert = [self = call->broker().self(),
                  coordinators = KnownCoordinators(call->broker(), kTransactionsTopic),
                  done = std::move(done)](const Listed& listed) mutable {
    if (!listed.ok()) return done(listed.error());
    TransactionListing listing;
    for (const TransactionDescription& description : *listed) {
      grpc_api::ToProto(description, self, listing.add_transactions());
    }
    if (!coordinators.AreSettled()) listing.add_silent_node_ids(self.value());
    done(std::move(listing));
  };
  call->broker().transactions().List(
      {.include_ended = include_ended, .max_participants = kMaxListedPartitions},
      call->ContinueWith<Listed>(std::move(convert)));
}

}  // namespace

void ServeListTransactions(UnaryCall* call, const v1::ListTransactionsRequest* request,
                           TransactionListing* response) {
  if (request->limit() < 0 || request->limit() > kMaxLimit) {
    return call->Fail({ErrorCode::kInvalidArgument, "limit is " + std::to_string(request->limit()) +
                                                        ": it must be 0 (the default) to " +
                                                        std::to_string(kMaxLimit) + "."});
  }
  using Part = Result<TransactionListing>;
  const int32_t limit = request->limit() == 0 ? kDefaultLimit : request->limit();
  const auto answer = [call, limit, response](TransactionSurvey::Parts parts) {
    for (auto& [node, part] : parts) call->Hide(&part);
    Merge(parts, limit, response);
    call->Answer();
  };
  if (call->scope().local_only()) {
    return ListHere(call, request->include_ended(), [call, answer](Part here) {
      if (!here.ok()) return call->Fail(here.error());
      TransactionSurvey::Parts parts;
      parts.emplace(call->broker().self(), *std::move(here));
      answer(std::move(parts));
    });
  }
  // The other nodes do not know what the caller may see, and that must not use its limit up.
  v1::ListTransactionsRequest passed_on = *request;
  if (call->shared().gate.enforces_acls()) passed_on.set_limit(kMaxLimit);
  const auto ask = [call, passed_on](NodeId node, const CallScope& scope, Callback<Part> done) {
    if (node == call->broker().self()) {
      return ListHere(call, passed_on.include_ended(), std::move(done));
    }
    call->forwarding().ListTransactionsAt(node, passed_on, scope,
                                          call->ContinueWith<Part>(std::move(done)));
  };
  std::make_shared<TransactionSurvey>(call->broker(), kTransactionsTopic, call->scope(), ask)
      ->Run(answer);
}

}  // namespace jangada::server::grpc_api
