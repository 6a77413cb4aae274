#include "server/backup/image_writer.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/steps.h"
#include "server/bucket/envelope.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {

void ImageWriter::Reset() {
  image_ = {};
  imaged_metadata_.reset();
  imaged_ms_ = written_date_ms_ = 0;
}

bool ImageWriter::ForgetFutureDates(int64_t now_ms) {
  if (std::max(key_date_ms_, imaged_ms_) <= now_ms + ClusterClock::kFarMs) return false;
  Reset();
  key_date_ms_ = 0;
  return true;
}

void ImageWriter::CompareWith(const Result<PointPtr>& newest, int64_t until_ms,
                              int64_t written_ms) {
  if (written_ms == 0 || written_ms != key_date_ms_ || written_ms > until_ms) return;
  const bool is_lost = newest.ok() ? (*newest)->image_ms < written_ms || (*newest)->image_copies < 2
                                   : newest.error().code == ErrorCode::kNotFound ||
                                         newest.error().code == ErrorCode::kDataCorrupt;
  if (!is_lost) return;
  log::Warn("writing the image again, since a copy in the bucket is missing or damaged");
  Reset();
}

bool ImageWriter::IsDue(int64_t now_ms) {
  if (!imaged_metadata_ || context_.metadata.Get()->version != imaged_metadata_->version)
    return true;
  imaged_ms_ = now_ms;
  return false;
}

/// The date is taken before the barrier, so the image has all that was decided before its date.
void ImageWriter::Write(uint32_t generation, int64_t now_ms, Callback<Status> done) {
  context_.AwaitCurrentMetadata([this, generation, date_ms = std::max(now_ms, key_date_ms_ + 1),
                                 done = std::move(done)](const Status& current) mutable {
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    if (!current.ok() || generation != metadata->backup->generation) return done({});
    Put(metadata, date_ms, std::move(done));
  });
}

void ImageWriter::Put(const ClusterMetadataPtr& metadata, int64_t date_ms, Callback<Status> done) {
  const Bytes image = bucket::Seal(EncodeImage(*metadata).view());
  auto on_written = [this, image, date_ms, metadata,
                     done = std::move(done)](const Status& put) mutable {
    if (put.ok()) {
      image_ = image;
      imaged_metadata_ = metadata;
      imaged_ms_ = date_ms;
      written_date_ms_ = key_date_ms_;
    } else {
      image_ = {};  // it may be there all the same
      bucket::NoteTrouble(put.error());
    }
    done(put);
  };
  if (image == image_) return on_written({});
  key_date_ms_ = date_ms;
  const std::string folder =
      bucket::ImagesFolder(metadata->backup->id, metadata->backup->generation);
  const auto put_as = [this, image, date_ms, folder](NodeId node, const Next& next) {
    const bucket::DatedKey name{date_ms, node, std::ssize(image)};
    context_.store().Put({.key = name.In(folder), .parts = {image}}, context_.executor, next);
  };
  Steps()
      .Then([this, put_as](const Next& next) { put_as(context_.broker.self(), next); })
      .Then([put_as](const Next& next) { put_as(bucket::kSecondCopy, next); })
      .Run([this, on_written = std::move(on_written)](const Status& put) mutable {
        context_.bucket.NoteUpload(put);
        on_written(put);
      });
}

}  // namespace jangada::server::backup
