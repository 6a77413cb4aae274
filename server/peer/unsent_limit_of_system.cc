// In place of unsent_limit.cc after gRPC 1.51: gRPC has no public way to set an option of the
// sockets that it dials, so the system's limit stays.
#include "server/peer/unsent_limit.h"

namespace jangada::server {

void LimitUnsentBytes(grpc::ChannelArguments* /*arguments*/) {}

}  // namespace jangada::server
