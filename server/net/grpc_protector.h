// A TlsRecordLayer between gRPC's slices and its socket. gRPC's own protector copies each byte four
// times and cuts what it decrypts into slices of 8 KiB, from which a follower must copy again.
// gRPC's threads: one protects at a time, and one unprotects.
#pragma once

#include <cstddef>

#include "server/net/grpc_tsi.h"
#include "server/net/tls_traffic_key.h"

namespace jangada::server {

/// The caller destroys it through its functions. Plaintext fills one buffer of `buffer_bytes` after
/// the other, so a message stays in one piece however it arrives. 0: it replaces the ciphertext in
/// gRPC's read buffers, which the resource quota of a port for strangers counts.
tsi::Protector* NewGrpcProtector(const TrafficSecrets& secrets, size_t buffer_bytes);

}  // namespace jangada::server
