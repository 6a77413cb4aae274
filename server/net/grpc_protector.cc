#include "server/net/grpc_protector.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "server/net/tls_record_layer.h"

namespace jangada::server {
namespace {

std::string_view View(const grpc_slice& slice) {
  return {reinterpret_cast<const char*>(GRPC_SLICE_START_PTR(slice)), GRPC_SLICE_LENGTH(slice)};
}

char* Data(grpc_slice& slice) { return reinterpret_cast<char*>(GRPC_SLICE_START_PTR(slice)); }

class RecordProtector : public tsi::Protector {
 public:
  RecordProtector(const TrafficSecrets& secrets, size_t buffer_bytes)
      : Protector{&kFunctions}, records_(secrets), buffer_bytes_(buffer_bytes) {}
  ~RecordProtector() { grpc_slice_unref(buffer_); }

 private:
  static const Functions kFunctions;

  tsi::Code Protect(grpc_slice_buffer* in, grpc_slice_buffer* out) {
    std::vector<std::string_view> pieces(in->count);
    std::transform(in->slices, in->slices + in->count, pieces.begin(), View);
    grpc_slice sealed = grpc_slice_malloc_large(TlsRecordLayer::MaxSealedBytes(in->length));
    const size_t bytes = records_.Seal(pieces, Data(sealed));
    grpc_slice_buffer_add(out, grpc_slice_sub_no_ref(sealed, 0, bytes));
    grpc_slice_buffer_reset_and_unref(in);
    return tsi::Code::kOk;
  }

  tsi::Code Unprotect(grpc_slice_buffer* in, grpc_slice_buffer* out) {
    size_t later = in->length;
    for (const grpc_slice& slice : std::span(in->slices, in->count)) {
      std::string_view input = View(slice);
      later -= input.size();
      while (const size_t room = records_.NextRecord(input)) {
        if (GRPC_SLICE_LENGTH(buffer_) - filled_ < room) {
          const size_t wanted = buffer_bytes_ > 0 ? buffer_bytes_ : room + input.size() + later;
          ReplaceBuffer(grpc_slice_malloc_large(std::max(wanted, room)));
        }
        const size_t begin = filled_;
        filled_ += records_.Open(Data(buffer_) + begin);
        if (filled_ == begin) continue;
        // gRPC joins slices that follow each other in one buffer.
        grpc_slice_buffer_add(out, grpc_slice_ref(grpc_slice_sub_no_ref(buffer_, begin, filled_)));
      }
    }
    if (buffer_bytes_ == 0) ReplaceBuffer(grpc_empty_slice());
    grpc_slice_buffer_reset_and_unref(in);
    // An error would also drop what came before an orderly end.
    const bool ends = records_.failed() || (records_.ended() && out->length == 0);
    return ends ? tsi::Code::kDataCorrupted : tsi::Code::kOk;
  }

  void ReplaceBuffer(const grpc_slice& next) {
    grpc_slice_unref(std::exchange(buffer_, next));
    filled_ = 0;
  }

  TlsRecordLayer records_;
  const size_t buffer_bytes_;
  grpc_slice buffer_ = grpc_empty_slice();
  size_t filled_ = 0;
};

const tsi::Protector::Functions RecordProtector::kFunctions{
    .protect =
        [](Protector* self, grpc_slice_buffer* in, grpc_slice_buffer* out) {
          return static_cast<RecordProtector*>(self)->Protect(in, out);
        },
    .unprotect = [](Protector* self, grpc_slice_buffer* in, grpc_slice_buffer* out,
                    int*) { return static_cast<RecordProtector*>(self)->Unprotect(in, out); },
    .destroy =
        [](Protector* self) {
          std::default_delete<RecordProtector>()(static_cast<RecordProtector*>(self));
        }};

}  // namespace

tsi::Protector* NewGrpcProtector(const TrafficSecrets& secrets, size_t buffer_bytes) {
  return std::make_unique<RecordProtector>(secrets, buffer_bytes).release();
}

}  // namespace jangada::server
