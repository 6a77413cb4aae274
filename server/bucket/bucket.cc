#include "server/bucket/bucket.h"

#include "base/troubles.h"

namespace jangada::server::bucket {
namespace {

constexpr troubles::Trouble kFailing{
    .kind = "bucket_failing",
    .severity = troubles::Severity::kWarning,
    .what = "failed requests to its bucket",
    .impact = "the backup grows old, tiered records stay on the disks, and compaction waits",
    .next = "see `jangada bucket status`"};
constexpr troubles::Trouble kDamaged{
    .kind = "backup_damaged",
    .severity = troubles::Severity::kWarning,
    .what = "found missing or damaged objects in its bucket",
    .impact = "a restore may lack records, as may readers of tiered topics",
    .next = "run `jangada bucket verify`"};

}  // namespace

Bucket::Bucket(const Context& context)
    : context_(context),
      reader_(context.store, context.executor, context.workers,
              static_cast<size_t>(context.config.cache_bytes)),
      uploads_(context.executor, context.tuning.upload_bytes, context.config.max_bytes_per_second) {
}

void NoteTrouble(const Error& error) {
  troubles::Note(error.code == ErrorCode::kDataCorrupt ? kDamaged : kFailing, error.message);
}

void EndDamageTrouble() { troubles::End(kDamaged); }

}  // namespace jangada::server::bucket
