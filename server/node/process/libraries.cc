#include "server/node/process/libraries.h"

#include <grpcpp/grpcpp.h>
#include <rocksdb/version.h>

#include "base/compat/grpc_process.h"
#include "base/log.h"
#include "base/loopback.h"
#include "base/version.h"
#include "base/x509_lifetime.h"
#include "server/net/grpc_log.h"

namespace jangada::server {

void PrepareLibraries() {
  compat::IgnoreLockOrder();
  compat::ReadInLargeBuffers();
  x509::KeepOpenSslAtExit();
}

void LogVersions(const Config& config) {
  log::Info("starting version={} commit={} grpc={} rocksdb={}", Version(), Commit(),
            grpc::Version(), rocksdb::GetRocksVersionAsString());
  TakeOverGrpcLog();
  const bool is_local = IsLoopbackListenHost(config.grpc.listen.host) &&
                        IsLoopbackListenHost(config.peer.listen.host);
  if (is_local || !grpc::Version().starts_with("1.51.")) return;
  log::Warn(
      "gRPC 1.51 lets anyone who reaches grpc.listen or peer.listen use up memory and processor "
      "time without a login; keep those ports behind a firewall, or run the tarball or the image, "
      "which have a current gRPC");
}

}  // namespace jangada::server
