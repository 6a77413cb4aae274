#include "server/net/grpc_protector.h"

#include <grpc/support/log.h>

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

/// gRPC joins parts that follow each other in one buffer.
void AddPart(grpc_slice_buffer* to, const grpc_slice& slice, size_t begin, size_t bytes) {
  if (bytes == 0) return;
  grpc_slice_buffer_add(to, grpc_slice_ref(grpc_slice_sub_no_ref(slice, begin, begin + bytes)));
}

class RecordProtector : public tsi::Protector {
 public:
  RecordProtector(const TrafficSecrets& secrets, size_t buffer_bytes)
      : Protector{&kFunctions}, records_(secrets), buffer_bytes_(buffer_bytes) {
    grpc_slice_buffer_init(&parts_);
  }
  ~RecordProtector() {
    grpc_slice_unref(buffer_);
    grpc_slice_buffer_destroy(&parts_);
  }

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
    for (grpc_slice& slice : std::span(in->slices, in->count)) {
      buffer_bytes_ > 0 ? OpenIntoBuffer(slice, out) : OpenInPlace(slice, out);
    }
    if (records_.failed()) gpr_log(GPR_ERROR, "%s", records_.DescribeEnd().c_str());
    grpc_slice_buffer_reset_and_unref(in);
    // An error would also drop what came before an orderly end.
    const bool ends = records_.failed() || (records_.ended() && out->length == 0);
    return ends ? tsi::Code::kDataCorrupted : tsi::Code::kOk;
  }

  void OpenIntoBuffer(const grpc_slice& slice, grpc_slice_buffer* out) {
    std::string_view input = View(slice);
    while (const size_t room = records_.NextRecord(input)) {
      if (GRPC_SLICE_LENGTH(buffer_) - filled_ < room) {
        grpc_slice_unref(
            std::exchange(buffer_, grpc_slice_malloc_large(std::max(buffer_bytes_, room))));
        filled_ = 0;
      }
      const size_t bytes = records_.Open(Data(buffer_) + filled_);
      AddPart(out, buffer_, std::exchange(filled_, filled_ + bytes), bytes);
    }
  }

  void OpenInPlace(grpc_slice& slice, grpc_slice_buffer* out) {
    for (std::string_view input = View(slice); !input.empty() && !records_.ended();) {
      const size_t begin = GRPC_SLICE_LENGTH(slice) - input.size();
      const bool is_complete = records_.NextRecord(input) > 0;
      if (is_complete && parts_.length == 0) {
        const size_t body = begin + TlsRecordLayer::kHeaderBytes;
        AddPart(out, slice, body, records_.Open(Data(slice) + body));
        continue;
      }
      AddPart(&parts_, slice, begin, GRPC_SLICE_LENGTH(slice) - input.size() - begin);
      if (is_complete) OpenIntoParts(out);
    }
  }

  void OpenIntoParts(grpc_slice_buffer* out) {
    char opened[TlsRecordLayer::kMaxPlaintextBytes + 1];
    std::string_view plaintext(opened, records_.Open(opened));
    for (grpc_slice& part : std::span(parts_.slices, parts_.count)) {
      const size_t bytes = plaintext.copy(Data(part), GRPC_SLICE_LENGTH(part));
      plaintext.remove_prefix(bytes);
      AddPart(out, part, 0, bytes);
    }
    grpc_slice_buffer_reset_and_unref(&parts_);
  }

  TlsRecordLayer records_;
  const size_t buffer_bytes_;
  grpc_slice buffer_ = grpc_empty_slice();
  size_t filled_ = 0;
  grpc_slice_buffer parts_;  // where the record under way lies, if it spans reads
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
