// The layouts of gRPC's Transport Security Interface (src/core/tsi), whose headers gRPC does not
// install. They hold for the version of grpc_version.h.
#pragma once

#include <grpc/slice_buffer.h>
#include <openssl/types.h>

#include <cstddef>
#include <string>

namespace jangada::server::tsi {

enum class Code : int { kOk = 0, kDataCorrupted = 8, kAsync = 13, kHandshakeShutdown = 14 };
enum class ProtectorType : int { kCopying = 0, kZeroCopy = 1 };

/// Encrypts and decrypts a connection's slices. Both calls empty `in`.
struct Protector {
  struct Functions {
    Code (*protect)(Protector*, grpc_slice_buffer* in, grpc_slice_buffer* out);
    Code (*unprotect)(Protector*, grpc_slice_buffer* in, grpc_slice_buffer* out, int* missing);
    void (*destroy)(Protector*);
    void (*unused)() = nullptr;
  };
  const Functions* functions;
};

struct HandshakeResult {
  struct Functions {
    Code (*peer)(HandshakeResult*, void* peer);
    Code (*protector_type)(HandshakeResult*, ProtectorType*);
    /// `frame_bytes`: GRPC_ARG_TSI_MAX_FRAME_SIZE, or null.
    Code (*zero_copy_protector)(HandshakeResult*, size_t* frame_bytes, Protector**);
    Code (*copying_protector)(HandshakeResult*, size_t* frame_bytes, void** protector);
    Code (*unused_bytes)(HandshakeResult*, const char** bytes, size_t* size);
    void (*destroy)(HandshakeResult*);
  };
  const Functions* functions;
};

struct Handshaker {
  using Done = void (*)(Code, void* caller, const char* reply, size_t size, HandshakeResult*);
  struct Functions {
    void (*unused[5])() = {};
    void (*destroy)(Handshaker*);
    /// One step. After kAsync, `done` answers; the handshaker, `input` and `error` live until then.
    Code (*next)(Handshaker*, const char* input, size_t input_size, const char** reply,
                 size_t* reply_size, HandshakeResult**, Done done, void* caller,
                 std::string* error);
    void (*shut_down)(Handshaker*);
  };
  const Functions* functions;
  bool flags_of_grpc[sizeof(void*)] = {};
};

/// How gRPC's handshaker for TLS begins.
struct SslHandshaker {
  Handshaker base;
  SSL* ssl;
};

}  // namespace jangada::server::tsi
