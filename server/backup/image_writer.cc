#include "server/backup/image_writer.h"

#include <algorithm>
#include <utility>

#include "server/bucket/envelope.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {

void ImageWriter::ForgetImage() {
  image_ = {};
  imaged_version_ = 0;
}

void ImageWriter::Reset() {
  ForgetImage();
  imaged_ms_ = 0;
}

bool ImageWriter::ForgetFutureDates(int64_t now_ms) {
  if (std::max(key_date_ms_, imaged_ms_) <= now_ms + ClusterClock::kFarMs) return false;
  Reset();
  key_date_ms_ = 0;
  return true;
}

void ImageWriter::CompareWith(const RestorePoint& newest) {
  if (newest.image_ms < key_date_ms_ && key_date_ms_ <= newest.query.until_ms) ForgetImage();
}

bool ImageWriter::IsDue(int64_t now_ms) {
  if (context_.metadata.Get()->version != imaged_version_) return true;
  imaged_ms_ = now_ms;
  return false;
}

/// The date is taken before the barrier, so the image has all that was decided before its date.
void ImageWriter::Write(uint32_t generation, int64_t now_ms, Callback<Status> done) {
  context_.AwaitCurrentMetadata([this, generation, date_ms = std::max(now_ms, key_date_ms_ + 1),
                                 done = std::move(done)](const Status& current) mutable {
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    if (!current.ok() || generation != metadata->backup->generation) return done({});
    Put(*metadata, date_ms, std::move(done));
  });
}

void ImageWriter::Put(const ClusterMetadata& metadata, int64_t date_ms, Callback<Status> done) {
  const Bytes image = bucket::Seal(EncodeImage(metadata).view());
  auto on_written = [this, image, date_ms, version = metadata.version,
                     done = std::move(done)](const Status& put) mutable {
    if (put.ok()) {
      image_ = image;
      imaged_version_ = version;
      imaged_ms_ = date_ms;
    } else {
      image_ = {};  // it may be there all the same
      bucket::NoteTrouble(put.error());
    }
    done(put);
  };
  if (image == image_) return on_written({});
  key_date_ms_ = date_ms;
  const bucket::DatedKey name{date_ms, context_.broker.self(), std::ssize(image)};
  const BackupState& backup = *metadata.backup;
  context_.store().Put(
      {.key = name.In(bucket::ImagesFolder(backup.id, backup.generation)), .parts = {image}},
      context_.executor, std::move(on_written));
}

}  // namespace jangada::server::backup
