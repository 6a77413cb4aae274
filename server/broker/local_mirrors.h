// LocalMirrors: the MirrorBroker of this node. Any thread.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "server/broker/mirror_broker.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/controller/requests.h"

namespace jangada::server {

class LocalMirrors final : public MirrorBroker {
 public:
  /// All outlive it.
  struct Context {
    ReplicaManager& replicas;
    const MetadataCache& metadata;
    std::function<void(request::Request, Callback<Status>)> submit;  // to the controller
  };
  explicit LocalMirrors(Context context) : context_(std::move(context)) {}

  void Import(ImportRequest request, Callback<Result<ImportResult>> done) override;
  void DescribeHere(Callback<std::vector<MirrorView>> done) override;
  void Change(MirrorChange change, Callback<Status> done) override;
  MirrorProcesses& processes() override { return processes_; }

 private:
  const Context context_;
  MirrorProcesses processes_;
};

}  // namespace jangada::server
