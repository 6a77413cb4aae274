// An operator's orders that choose a backup or change its owner; backup.proto describes them.
#pragma once

#include <string>

#include "jangada/v1/backup.pb.h"
#include "server/backup/bucket_probe.h"
#include "server/backup/context.h"

namespace jangada::server::backup {

void PlanRestore(const Context& context, const v1::PlanRestoreRequest& request,
                 Callback<Result<v1::RestorePlan>> done);

void ApplyRestore(const Context& context, BucketProbe& probe,
                  const v1::ApplyRestoreRequest& request, std::string token_key,
                  Callback<Status> done);

/// Answers the new generation.
void TakeOver(const Context& context, BucketProbe& probe, const v1::TakeOverBackupRequest& request,
              Callback<Result<uint32_t>> done);

}  // namespace jangada::server::backup
