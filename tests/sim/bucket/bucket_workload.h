// BucketWorkload: the operator and the readers of a run's bucket, the looks at its restore points,
// and what must hold of it at the end. In a world without a bucket it does nothing. One thread.
#pragma once

#include <memory>

#include "tests/history/transactions.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {

class BucketWorkload {
 public:
  /// Before the first node starts.
  BucketWorkload(ClientContext& context, Cluster& cluster, Nemesis& nemesis,
                 const history::TransactionChecker& transactions);
  ~BucketWorkload();

  // In this order.
  void Start();
  /// All is mended.
  void Settle();
  /// The other clients are done. Runs the world until the backup has everything and the sweep has
  /// taken the rest (else "backup-behind", "garbage-stays"), and then restores it.
  void End();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;  // null: the world has no bucket
};

}  // namespace jangada::sim
