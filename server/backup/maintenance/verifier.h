// Verifier: an operator's check of the newest moment of a backup, and at the owner also of the
// store. One runs at a time, and the node keeps its outcome until the next.
#pragma once

#include <memory>

#include "base/steps.h"
#include "jangada/v1/backup.pb.h"
#include "server/backup/bucket_probe.h"
#include "server/backup/context.h"
#include "server/backup/maintenance/bucket_walk.h"
#include "server/backup/maintenance/object_repair.h"

namespace jangada::server::backup {

/// Of the cluster's backup, or else of the only one in the bucket. `options` lack their point.
void CheckNewestMoment(const Context& context, BucketWalk::Options options,
                       const std::shared_ptr<v1::Verification>& progress, Callback<Status> done);

class Verifier {
 public:
  Verifier(const Context& context, ObjectRepair& repair, BucketProbe& probe)
      : context_(context), repair_(repair), probe_(probe) {}

  /// Starts one if the request says so and none runs. Returns the progress of the last one.
  const v1::Verification& Verify(const v1::VerifyBackupRequest& request);

 private:
  void Start(bool reads_records);
  void ProbeIfOwner(const Next& next);

  const Context& context_;
  ObjectRepair& repair_;
  BucketProbe& probe_;
  const std::shared_ptr<v1::Verification> progress_ = std::make_shared<v1::Verification>();
};

}  // namespace jangada::server::backup
