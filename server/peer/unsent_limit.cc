#include "server/peer/unsent_limit.h"

#include <grpc/support/sync.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "server/net/sockets.h"

// ChannelArguments::SetSocketMutator is public, but gRPC does not install the header that defines
// its argument (src/core/lib/iomgr/socket_mutator.h). These declarations have its layout in
// gRPC 1.51, the only version for which this file is compiled. No channel argument sets the option.
struct grpc_socket_mutator_vtable {
  bool (*on_socket)(int fd, grpc_socket_mutator*);
  int (*compare)(grpc_socket_mutator*, grpc_socket_mutator*);
  void (*destroy)(grpc_socket_mutator*);
  void (*on_socket_with_usage)();  // null: on_socket is called
};
struct grpc_socket_mutator {
  const grpc_socket_mutator_vtable* functions;
  gpr_refcount references;
};
void grpc_socket_mutator_init(grpc_socket_mutator*, const grpc_socket_mutator_vtable*);

namespace jangada::server {
namespace {

bool SetLimit(int fd, grpc_socket_mutator*) {
  SetOption(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kMaxUnsentBytes);
  return true;
}

constexpr grpc_socket_mutator_vtable kFunctions{
    .on_socket = SetLimit,
    .compare = [](grpc_socket_mutator*, grpc_socket_mutator*) { return 0; },
    .destroy = [](grpc_socket_mutator* mutator) { delete mutator; }};

}  // namespace

void LimitUnsentBytes(grpc::ChannelArguments* arguments) {
  auto* const mutator = new grpc_socket_mutator;
  grpc_socket_mutator_init(mutator, &kFunctions);
  arguments->SetSocketMutator(mutator);  // takes over the reference
}

}  // namespace jangada::server
