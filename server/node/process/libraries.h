// The libraries of the server's process: how they are set up, and what the log says about them.
// The main thread, before any other starts.
#pragma once

#include "server/config/config.h"

namespace jangada::server {

/// Before the first use of gRPC or OpenSSL.
void PrepareLibraries();

/// The first line of the log, and a warning if other machines reach a gRPC with known flaws.
/// From here on gRPC writes into the log too.
void LogVersions(const Config& config);

}  // namespace jangada::server
