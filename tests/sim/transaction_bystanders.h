// Those who work beside the transactional programs of a run. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/transactions/requests.h"
#include "tests/sim/routes.h"
#include "tests/sim/transaction_watch.h"

namespace jangada::sim {

/// Writes batches that are in no transaction among those that are, each of them once. Most come
/// from an idempotent producer of their own, which crowds the others out of the partition's memory.
class PlainWriter {
 public:
  PlainWriter(ClientContext& context, TransactionWatch& watch, Random random)
      : context_(context),
        watch_(watch),
        random_(random),
        routes_(context, Random(random_.Next())) {}

  void Start() { Think(); }
  void Finish() { finishing_ = true; }

 private:
  void Think();
  void Write();

  ClientContext& context_;
  TransactionWatch& watch_;
  Random random_;
  Routes routes_;
  int64_t producers_ = 0;
  bool finishing_ = false;
};

/// An operator who looks at the transactions of some ids, and aborts them: at their coordinator, or
/// at one of their partitions.
class TransactionOperator {
 public:
  TransactionOperator(ClientContext& context, std::vector<std::string> ids, Random random)
      : context_(context),
        ids_(std::move(ids)),
        random_(random),
        routes_(context, Random(random_.Next())) {}

  void Start() { Think(); }
  void Finish() { finishing_ = true; }

 private:
  void Think();
  void Abort(const server::TransactionDescription& transaction);

  ClientContext& context_;
  const std::vector<std::string> ids_;
  Random random_;
  Routes routes_;
  bool finishing_ = false;
};

}  // namespace jangada::sim
