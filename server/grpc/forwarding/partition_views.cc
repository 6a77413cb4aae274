#include "server/grpc/forwarding/partition_views.h"

#include <map>
#include <numeric>
#include <string_view>
#include <utility>

#include "base/gather.h"
#include "server/grpc/call/convert.h"

namespace jangada::server::grpc_api {

void PartitionViews::Collect(ForwardingBroker& forwarding, std::vector<TopicPartition> wanted,
                             CallScope scope, Answer answer) {
  Batch all{.places = std::vector<size_t>(wanted.size()),
            .backoff = {kFirstBackoffUs, kMaxBackoffUs}};
  std::iota(all.places.begin(), all.places.end(), size_t{0});
  const std::shared_ptr<PartitionViews> views(
      new PartitionViews(forwarding, std::move(wanted), std::move(scope), std::move(answer)));
  views->AskLeaders(all);
}

PartitionViews::PartitionViews(ForwardingBroker& forwarding, std::vector<TopicPartition> wanted,
                               CallScope scope, Answer answer)
    : forwarding_(forwarding),
      wanted_(std::move(wanted)),
      scope_(std::move(scope)),
      answer_(std::move(answer)) {}

void PartitionViews::AskLeaders(const Batch& batch) {
  constexpr size_t kBytesBesideName = 12;  // the partition's number, tags and lengths
  struct Part {
    std::vector<size_t> places;
    size_t bytes = 0;
  };
  std::map<std::optional<NodeId>, Part> by_leader;
  for (const size_t place : batch.places) {
    const std::optional<NodeId> leader = forwarding_.NodeFor(wanted_[place], scope_);
    Part& part = by_leader[leader];
    const size_t bytes = wanted_[place].topic.size() + kBytesBesideName;
    if (part.bytes + bytes > kMostRequestBytes) {
      AskNode(leader, {std::exchange(part, {}).places, batch.backoff});
    }
    part.places.push_back(place);
    part.bytes += bytes;
  }
  for (auto& [leader, part] : by_leader) AskNode(leader, {std::move(part.places), batch.backoff});
}

void PartitionViews::AskNode(std::optional<NodeId> node, Batch batch) {
  const std::shared_ptr<Peer> peer = forwarding_.Remote(node, scope_);
  if (peer == nullptr) return AskHere(std::move(batch));
  v1::DescribePartitionsRequest request;
  for (const size_t place : batch.places) {
    auto* id = request.add_partitions();
    id->set_topic(wanted_[place].topic);
    id->set_partition(wanted_[place].partition);
  }
  Forward<AdminAsync, v1::DescribePartitionsRequest, v1::DescribePartitionsResponse>(
      peer, peer->admin.async(), &AdminAsync::DescribePartitions, std::move(request),
      OneAttempt(scope_),
      [self = shared_from_this(),
       batch = std::move(batch)](const Result<v1::DescribePartitionsResponse>& response) {
        self->OnResponse(batch, response);
      });
}

void PartitionViews::AskHere(Batch batch) {
  const std::vector<size_t> places = batch.places;
  auto replies = Gather<Result<PartitionView>>(
      places.size(),
      [self = shared_from_this(), batch = std::move(batch)](
          std::vector<Result<PartitionView>> views) { self->OnViews(batch, std::move(views)); });
  for (size_t i = 0; i < places.size(); ++i) {
    forwarding_.broker_.DescribePartition(wanted_[places[i]], std::move(replies[i]));
  }
}

void PartitionViews::OnResponse(const Batch& batch,
                                const Result<v1::DescribePartitionsResponse>& response) {
  std::vector<Result<PartitionView>> views;
  if (response.ok() && response->partitions_size() == std::ssize(batch.places)) {
    views.reserve(batch.places.size());
    for (const v1::PartitionState& state : response->partitions())
      views.emplace_back(FromProto(state));
    return OnViews(batch, std::move(views));
  }
  const Error error = response.ok()
                          ? Error{ErrorCode::kInternal, "The leader answered for other partitions."}
                          : response.error();
  // One topic that was just deleted, or that the caller may not see, fails the whole call.
  if (error.code == ErrorCode::kUnknownTopic || error.code == ErrorCode::kPermissionDenied) {
    std::map<std::string_view, std::vector<size_t>> by_topic;
    for (const size_t place : batch.places) by_topic[wanted_[place].topic].push_back(place);
    if (by_topic.size() > 1) {
      for (auto& [topic, places] : by_topic) AskLeaders({std::move(places), batch.backoff});
      return;
    }
  }
  views.assign(batch.places.size(), error);
  OnViews(batch, std::move(views));
}

void PartitionViews::OnViews(const Batch& batch, std::vector<Result<PartitionView>> views) {
  Batch again{.places = {}, .backoff = batch.backoff};
  const int64_t wait_us = again.backoff.NextUs();
  for (size_t i = 0; i < views.size(); ++i) {
    const size_t place = batch.places[i];
    Result<PartitionView>& view = views[i];
    if (view.ok() && view->from_leader) {
      answer_(place, wanted_[place], *std::move(view));
      continue;
    }
    const ErrorCode code = view.ok() ? ErrorCode::kNotLeader : view.error().code;
    if (wait_us < scope_.MicrosLeft() && MayRetry(code, scope_, began_, /*idempotent=*/true)) {
      again.places.push_back(place);
    } else {
      answer_(place, wanted_[place], std::nullopt);
    }
  }
  if (again.places.empty()) return;
  RunAfter(wait_us,
           [self = shared_from_this(), again = std::move(again)] { self->AskLeaders(again); });
}

}  // namespace jangada::server::grpc_api
