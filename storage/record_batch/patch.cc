#include "storage/record_batch/patch.h"

#include <zstd.h>

#include <algorithm>
#include <bit>
#include <memory>

namespace jangada::storage {
namespace {

constexpr size_t kMostPatchedBytes = 64 << 20;
constexpr int kLeastWindowLog = 10;
/// Beyond it zstd's usual search no longer sees all of the base.
constexpr size_t kLongBaseBytes = 64 << 10;

}  // namespace

Result<std::string> MakePatch(std::string_view base, std::string_view now) {
  if (std::max(base.size(), now.size()) >= kMostPatchedBytes) {
    return Error{ErrorCode::kRecordTooLarge, "the bytes are too many for a patch"};
  }
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(),
                                                                   ZSTD_freeCCtx);
  if (context == nullptr) return Error{ErrorCode::kInternal, "zstd could not be started"};
  const int window_log =
      std::max(kLeastWindowLog, static_cast<int>(std::bit_width(base.size() + now.size())));
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_windowLog, window_log);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_enableLongDistanceMatching,
                         base.size() > kLongBaseBytes ? 1 : 0);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  ZSTD_CCtx_refPrefix(context.get(), base.data(), base.size());
  std::string patch(ZSTD_compressBound(now.size()), '\0');
  const size_t size =
      ZSTD_compress2(context.get(), patch.data(), patch.size(), now.data(), now.size());
  if (ZSTD_isError(size) != 0) return Error{ErrorCode::kInternal, ZSTD_getErrorName(size)};
  patch.resize(size);
  return patch;
}

Result<std::string> ApplyPatch(std::string_view base, std::string_view patch) {
  const Error damaged{ErrorCode::kDataCorrupt, "a patch does not fit its base"};
  const auto declared = ZSTD_getFrameContentSize(patch.data(), patch.size());  // errors are huge
  if (declared > kMostPatchedBytes) return damaged;
  const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context(ZSTD_createDCtx(),
                                                                   ZSTD_freeDCtx);
  if (context == nullptr) return Error{ErrorCode::kInternal, "zstd could not be started"};
  ZSTD_DCtx_refPrefix(context.get(), base.data(), base.size());
  std::string now(declared, '\0');
  const size_t size =
      ZSTD_decompressDCtx(context.get(), now.data(), now.size(), patch.data(), patch.size());
  if (size != now.size()) return damaged;
  return now;
}

}  // namespace jangada::storage
