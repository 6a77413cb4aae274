// TransactionWire: the calls of transactions (proto/jangada/v1/transaction.proto) as plain C++, one
// node and one try at a time, under the rules of Wire. Any node serves them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/wire/wire.h"
#include "jangada/transaction.h"
#include "jangada/transactional_producer.h"

namespace jangada::client {

/// Names one transaction, since each has an epoch of its own.
struct TransactionIdentity {
  std::string transactional_id;
  ProducerIdentity producer;
};

struct OffsetsOfGroup {
  GroupMembership member;
  std::vector<GroupOffset> offsets;
};

class TransactionWire {
 public:
  virtual ~TransactionWire() = default;

  virtual void Init(const std::string& node, const TransactionOptions& options, int64_t timeout_ms,
                    Done<ProducerIdentity> done) = 0;
  /// The failure of one partition counts as that of the whole.
  virtual void CommitOffsets(const std::string& node, const TransactionIdentity& transaction,
                             const OffsetsOfGroup& offsets, int64_t timeout_ms,
                             Done<Nothing> done) = 0;
  /// Answers the identity for the next transaction.
  virtual void End(const std::string& node, const TransactionIdentity& transaction, bool commit,
                   int64_t timeout_ms, Done<ProducerIdentity> done) = 0;
  /// The group's offsets, once no open transaction commits any.
  virtual void FetchStableOffsets(const std::string& node, const std::string& group,
                                  int64_t timeout_ms, Done<std::vector<GroupOffset>> done) = 0;

  virtual void List(const std::string& node, const TransactionFilter& filter, int64_t timeout_ms,
                    Done<TransactionListView> done) = 0;
  virtual void Describe(const std::string& node, const std::string& transactional_id,
                        int64_t timeout_ms, Done<TransactionView> done) = 0;
  virtual void Abort(const std::string& node, const std::string& transactional_id,
                     std::optional<int64_t> start_ms, int64_t timeout_ms, Done<Nothing> done) = 0;
};

/// As MakeGrpcWire.
std::unique_ptr<TransactionWire> MakeGrpcTransactionWire(Executor& events, Channels& channels);

}  // namespace jangada::client
