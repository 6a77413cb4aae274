// gRPC 1.51 answers each message of a stream with a WINDOW_UPDATE in a packet of its own, which
// doubles the system calls and wake-ups between nodes. It has no option against that, but decides
// it in a function that it calls through the dynamic linker, so this program defines that too.
#pragma once

namespace jangada::server {

/// From now on, in this process, an update waits for the connection's next write while the sender
/// has most of its window left. Does nothing with another version of gRPC. Any thread.
void DeferWindowUpdates();

}  // namespace jangada::server
