#include "server/net/grpc_window_updates.h"

#include <dlfcn.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/check.h"
#include "server/net/grpc_version.h"

namespace jangada::server {

// The layouts of src/core/ext/transport/chttp2/transport/flow_control.h, which is not installed.
namespace chttp2 {

struct Connection {
  int64_t unused[25];
  int64_t wanted_initial_window;
  int64_t unused_too[2];
  uint32_t acknowledged_initial_window;
};

struct Stream {
  const Connection* connection;
  int64_t awaited_bytes;  // by the reader
  int64_t unused;
  int64_t window_beyond_initial;  // negative: so much of the initial window is used up
};

struct Action {
  enum : uint8_t { kNone, kNow, kWithNextWrite } stream_update;
  uint8_t unused[3];
  uint32_t unused_too[2];
};

}  // namespace chttp2

namespace {

std::atomic<bool> defers = false;

[[maybe_unused]] bool SenderHasRoom(const chttp2::Stream& stream) {
  const int64_t initial = std::min<int64_t>(stream.connection->wanted_initial_window,
                                            stream.connection->acknowledged_initial_window);
  const int64_t left = initial + stream.window_beyond_initial;
  return left > stream.awaited_bytes && left > initial / 4 * 3;
}

}  // namespace

#ifdef JANGADA_KNOWN_GRPC
#define UPDATE_ACTION \
  "_ZN9grpc_core6chttp217StreamFlowControl12UpdateActionENS0_17FlowControlActionE"

chttp2::Action UpdateAction(const chttp2::Stream* stream, chttp2::Action action) asm(UPDATE_ACTION);

chttp2::Action UpdateAction(const chttp2::Stream* stream, chttp2::Action action) {
  static const auto of_grpc =
      reinterpret_cast<decltype(&UpdateAction)>(dlsym(RTLD_NEXT, UPDATE_ACTION));
  CHECK(of_grpc != nullptr);
  action = of_grpc(stream, action);
  if (defers && action.stream_update == chttp2::Action::kNow && SenderHasRoom(*stream)) {
    action.stream_update = chttp2::Action::kWithNextWrite;
  }
  return action;
}
#endif

void DeferWindowUpdates() { defers = IsKnownGrpc(); }

}  // namespace jangada::server
