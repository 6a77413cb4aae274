// Verifier: an operator's check of the newest moment of a backup. One runs at a time, and the node
// keeps its outcome until the next.
#pragma once

#include <memory>
#include <optional>

#include "jangada/v1/backup.pb.h"
#include "server/backup/context.h"
#include "server/backup/restore_point.h"

namespace jangada::server::backup {

class Verifier {
 public:
  explicit Verifier(const Context& context) : context_(context) {}

  /// Starts one if the request says so and none runs. Returns the progress of the last one.
  const v1::Verification& Verify(const v1::VerifyBackupRequest& request);

 private:
  void Start(bool reads_records);
  std::optional<RestorePoint::Fault> FindLostImage(const RestorePoint& point) const;

  const Context& context_;
  const std::shared_ptr<v1::Verification> progress_ = std::make_shared<v1::Verification>();
};

}  // namespace jangada::server::backup
