// DownloadGate: decides, for one request of a client, which blocks the node downloads for it.
#pragma once

#include <cstddef>
#include <cstdint>

namespace jangada::server::quotas {

/// The node's ChunkReader calls it, on its own executor.
class DownloadGate {
 public:
  virtual ~DownloadGate() = default;

  /// The request reads a block that is cached, or on its way already.
  virtual void NoteShared(size_t bytes) = 0;
  /// Whether a block that the request needs may be downloaded now. If so, it is.
  virtual bool AdmitNeeded(size_t bytes, int64_t now_us) = 0;
  /// The same for a block that its reader will probably ask for next.
  virtual bool AdmitAhead(size_t bytes, int64_t now_us) = 0;
};

}  // namespace jangada::server::quotas
