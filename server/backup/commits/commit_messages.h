// Stamps and watermarks, to and from the messages of tails and of calls between nodes. Pure.
#pragma once

#include "jangada/v1/bucket_objects.pb.h"
#include "server/bucket/commit_watermark.h"

namespace jangada::server::backup {

using bucket::CommitStamp;
using bucket::CommitWatermark;
using bucket::HighestStamps;
using CommitsMessage = v1::bucket::PendingCommits;

inline CommitStamp ReadStamp(const v1::bucket::Stamp& in) {
  return {in.coordinator(), in.term(), in.index()};
}

inline void WriteStamp(const CommitStamp& stamp, v1::bucket::Stamp* out) {
  out->set_coordinator(stamp.coordinator);
  out->set_term(stamp.term);
  out->set_index(stamp.index);
}

/// `in`, `out`: a repeated field of stamps.
HighestStamps ReadStamps(const auto& in) {
  HighestStamps stamps;
  for (const v1::bucket::Stamp& stamp : in) stamps.Raise(ReadStamp(stamp));
  return stamps;
}

void WriteStamps(const HighestStamps& stamps, auto* out) {
  for (const auto& [coordinator, stamp] : stamps.by_coordinator()) WriteStamp(stamp, out->Add());
}

inline CommitWatermark ReadWatermark(const v1::bucket::Watermark& in) {
  return {ReadStamps(in.through()), in.uploaded_ms(), in.forced_ms()};
}

inline void WriteWatermark(const CommitWatermark& watermark, v1::bucket::Watermark* out) {
  WriteStamps(watermark.through, out->mutable_through());
  out->set_uploaded_ms(watermark.uploaded_ms);
  out->set_forced_ms(watermark.forced_ms);
}

}  // namespace jangada::server::backup
