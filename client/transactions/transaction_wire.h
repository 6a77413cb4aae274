// TransactionWire: the calls of a transactional producer (proto/jangada/v1/transaction.proto) as
// plain C++. Each is one try at one node, and blocks. Tests put a wire in its place that loses
// answers.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/rpc/channels.h"
#include "client/wire/wire.h"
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

  virtual Reply<ProducerIdentity> Init(const CallTarget& target,
                                       const TransactionOptions& options) = 0;
  /// The failure of one partition counts as that of the whole.
  virtual Reply<Nothing> CommitOffsets(const CallTarget& target,
                                       const TransactionIdentity& transaction,
                                       const OffsetsOfGroup& offsets) = 0;
  /// Answers the identity for the next transaction.
  virtual Reply<ProducerIdentity> End(const CallTarget& target,
                                      const TransactionIdentity& transaction, bool commit) = 0;
};

/// `channels` outlive the wire.
std::unique_ptr<TransactionWire> MakeGrpcTransactionWire(Channels& channels);

}  // namespace jangada::client
