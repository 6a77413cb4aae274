#include "server/grpc/transactions/transaction_list.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "server/broker/transaction_broker.h"
#include "server/grpc/transactions/transaction_convert.h"

namespace jangada::server::grpc_api {
namespace {

using TransactionListing = v1::ListTransactionsResponse;

constexpr int32_t kDefaultLimit = 1'000;
constexpr int32_t kMaxLimit = 10'000;
/// Below the 4 MiB that gRPC's clients take by default.
constexpr size_t kMaxListingBytes = 3 << 20;
constexpr size_t kMaxListedPartitions = 10;
/// How long a node may take.
constexpr int64_t kListPartUs = 3'000'000;

bool ComesFirst(const v1::TransactionInfo* a, const v1::TransactionInfo* b) {
  if ((a->start_ms() < 0) != (b->start_ms() < 0)) return b->start_ms() < 0;
  if (a->open_ms() != b->open_ms()) return a->open_ms() > b->open_ms();
  return a->transactional_id() < b->transactional_id();
}

/// Moves the first of all `parts` into `out`; each id once, though two nodes may name it while its
/// coordinator changes.
void Merge(std::map<NodeId, std::optional<TransactionListing>>& parts, int32_t limit,
           TransactionListing* out) {
  std::vector<v1::TransactionInfo*> all;
  for (auto& [node, part] : parts) {
    if (!part) {
      out->add_silent_node_ids(node.value());
      continue;
    }
    if (part->truncated()) out->set_truncated(true);
    for (v1::TransactionInfo& info : *part->mutable_transactions()) all.push_back(&info);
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
                  done = std::move(done)](const Listed& listed) mutable {
    if (!listed.ok()) return done(listed.error());
    TransactionListing listing;
    for (const TransactionDescription& description : *listed) {
      grpc_api::ToProto(description, self, listing.add_transactions());
    }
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
  ServiceContext& shared = call->shared();
  const int32_t limit = request->limit() == 0 ? kDefaultLimit : request->limit();
  const bool is_alone = call->scope().local_only();
  const CallScope scope = call->scope().WithDeadline(AfterNow(kListPartUs));
  // The other nodes do not know what the caller may see, and that must not use its limit up.
  v1::ListTransactionsRequest passed_on = *request;
  if (shared.gate.enforces_acls()) passed_on.set_limit(kMaxLimit);

  std::set<NodeId> nodes = {shared.broker.self()};
  if (const ClusterMetadataPtr metadata = shared.broker.metadata(); !is_alone) {
    for (const auto& [id, node] : metadata->nodes) nodes.insert(id);
  }
  // Each answer is written to a place of its own, so there is no lock.
  const auto parts = std::make_shared<std::map<NodeId, std::optional<TransactionListing>>>();
  const auto latch =
      std::make_shared<Latch>(static_cast<int>(nodes.size()), [call, parts, limit, response] {
        Merge(*parts, limit, response);
        call->Answer();
      });
  for (const NodeId node : nodes) {
    auto take = [call, is_alone, latch,
                 part = &(*parts)[node]](Result<TransactionListing> listing) {
      if (!listing.ok() && is_alone) return call->Fail(listing.error());
      if (listing.ok()) call->Hide(&part->emplace(*std::move(listing)));
      latch->Done();
    };
    if (node == shared.broker.self()) {
      ListHere(call, passed_on.include_ended(), take);
    } else {
      shared.forwarding.ListTransactionsAt(node, passed_on, scope,
                                           call->ContinueWith<Result<TransactionListing>>(take));
    }
  }
}

}  // namespace jangada::server::grpc_api
