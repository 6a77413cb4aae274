#include "server/broker/local_mirrors.h"

#include <algorithm>
#include <iterator>

#include "server/broker/partition_access.h"

namespace jangada::server {

void LocalMirrors::Import(ImportRequest request, Callback<Result<ImportResult>> done) {
  const TopicPartition where = request.where;
  OnPartition(*context_.metadata.Get(), context_.replicas, where, std::move(done),
              [request = std::move(request)](Partition& partition,
                                             Callback<Result<ImportResult>> reply) mutable {
                partition.Import(std::move(request), std::move(reply));
              });
}

void LocalMirrors::DescribeHere(Callback<std::vector<MirrorView>> done) {
  using Views = std::vector<MirrorView>;
  context_.replicas.AskAllShards<Views>(
      [](ShardReplicas& host) { return host.MirrorViews(); },
      [done = std::move(done)](std::vector<Views> of_shards) mutable {
        Views all;
        for (Views& views : of_shards) std::ranges::move(views, std::back_inserter(all));
        done(std::move(all));
      });
}

void LocalMirrors::Change(MirrorChange change, Callback<Status> done) {
  context_.submit(request::ChangeMirror{{}, std::move(change)}, std::move(done));
}

}  // namespace jangada::server
