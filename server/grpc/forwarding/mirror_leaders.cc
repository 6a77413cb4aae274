#include "server/grpc/forwarding/mirror_leaders.h"

#include <map>
#include <memory>
#include <utility>

#include "base/gather.h"

namespace jangada::server::grpc_api {
namespace {

using MirrorAsync = v1::Mirror::StubInterface::async_interface;

}  // namespace

std::vector<int> MirrorLeaders::ImportElsewhere(const v1::ImportRequest& request,
                                                const Answer& answer) const {
  std::map<std::optional<NodeId>, std::vector<int>> by_leader;
  for (int place = 0; place < request.partitions_size(); ++place) {
    const v1::ImportRequest::Partition& one = request.partitions(place);
    by_leader[forwarding_.NodeFor({one.topic(), one.partition()}, scope_)].push_back(place);
  }
  std::vector<int> here;
  for (const auto& [leader, places] : by_leader) {
    const std::shared_ptr<Peer> peer = forwarding_.Remote(leader, scope_);
    if (peer == nullptr) {
      here.insert(here.end(), places.begin(), places.end());
      continue;
    }
    v1::ImportRequest part;
    for (const int place : places) *part.add_partitions() = request.partitions(place);
    Forward<MirrorAsync, v1::ImportRequest, v1::ImportResponse>(
        peer, peer->mirrors.async(), &MirrorAsync::Import, std::move(part), scope_,
        [places = places, answer](Result<v1::ImportResponse> response) {
          if (response.ok() && response->partitions_size() != std::ssize(places)) {
            response = Error{ErrorCode::kInternal, "The leader answered for other partitions."};
          }
          for (int i = 0; i < std::ssize(places); ++i) {
            const int place = places[static_cast<size_t>(i)];
            response.ok() ? answer(place, response->partitions(i))
                          : answer(place, response.error());
          }
        });
  }
  return here;
}

void MirrorLeaders::DescribeElsewhere(const v1::DescribeMirrorsRequest& request,
                                      Callback<v1::DescribeMirrorsResponse> done) const {
  using Described = Result<v1::DescribeMirrorsResponse>;
  std::vector<std::shared_ptr<Peer>> peers;
  const ClusterMetadataPtr metadata = forwarding_.broker_.metadata();
  for (const auto& [id, node] : metadata->nodes) {
    if (auto peer = forwarding_.Remote(id, scope_)) peers.push_back(std::move(peer));
  }
  v1::DescribeMirrorsRequest forwarded = request;
  forwarded.set_with_partitions(true);
  const CallScope once = OneAttempt(scope_);
  std::vector<Callback<Described>> replies = Gather<Described>(
      peers.size(), [done = std::move(done)](const std::vector<Described>& answers) mutable {
        v1::DescribeMirrorsResponse all;
        for (const Described& answer : answers) {
          if (!answer.ok()) continue;
          all.mutable_partitions()->MergeFrom(answer->partitions());
          all.mutable_processes()->MergeFrom(answer->processes());
        }
        done(std::move(all));
      });
  for (size_t i = 0; i < peers.size(); ++i) {
    Forward<MirrorAsync, v1::DescribeMirrorsRequest, v1::DescribeMirrorsResponse>(
        peers[i], peers[i]->mirrors.async(), &MirrorAsync::DescribeMirrors, forwarded, once,
        std::move(replies[i]));
  }
}

}  // namespace jangada::server::grpc_api
