// The service ConsumerGroup: each call is checked, and answered by the group's coordinator, which
// is this node or one hop away.
#include "server/grpc/groups/group_service.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "jangada/v1/group.grpc.pb.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/forwarding/coordinator_survey.h"
#include "server/grpc/groups/group_arguments.h"
#include "server/grpc/groups/group_convert.h"
#include "server/grpc/groups/group_errors.h"
#include "server/grpc/groups/group_lag.h"
#include "server/grpc/groups/group_stream.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

/// How long a node that is asked for a partition's end may take.
constexpr int64_t kPartUs = 3'000'000;
static_assert(kStableOffsetsWaitUs < kForwardTryUs, "a node that forwards learns why it waits");

void ListHere(UnaryCall* call, Callback<Result<v1::ListGroupsResponse>> done) {
  ServiceContext& shared = call->shared();
  auto convert = [&shared, coordinators = KnownCoordinators(shared.broker, kGroupsTopic),
                  done = std::move(done)](const GroupList& list) mutable {
    if (list.error != GroupError::kNone) {
      return done(Error{ErrorCode::kUnavailable,
                        "This node is taking consumer groups over: try again shortly."});
    }
    v1::ListGroupsResponse response;
    for (const ListedGroup& group : list.groups) {
      auto* entry = response.add_groups();
      entry->set_group(group.id);
      entry->set_state(ToProto(group.state));
      entry->set_door(DoorOf(group.protocol_type));
      entry->set_type(ToProto(group.type));
      entry->set_coordinator_node_id(shared.broker.self().value());
    }
    if (!coordinators.AreSettled()) response.add_unanswered_node_ids(shared.broker.self().value());
    done(std::move(response));
  };
  shared.broker.groups().List(call->ContinueWith<GroupList>(std::move(convert)));
}

/// Answers `call` with what the group's coordinator says; `here` says it if that is this node.
template <class Request, class Response>
void AtCoordinator(UnaryCall* call, const CoordinatorCall<GroupAsync, Request, Response>& asked,
                   std::function<void(Callback<Status>)> here) {
  call->forwarding().AtCoordinator(
      asked, call->scope(), std::move(here), [call, asked](const Status& status) {
        if (status.ok()) return call->Answer();
        call->Fail(status.error(), OffsetsPartitionOf(asked.request->group(), call->broker()));
      });
}

Error Unstable(const std::string& group) {
  return {ErrorCode::kUnavailable,
          "An open transaction may yet replace offsets of the consumer group " + Quoted(group) +
              ": try again once it has ended; `jangada transaction list` names it."};
}

/// A line of each partition that is committed or assigned, in their order.
void AddPartitions(const FetchedOffsets& offsets, v1::DescribeGroupResponse* response) {
  struct Line {
    CommittedOffset committed;
    std::string reader;
  };
  std::map<TopicPartition, Line> lines;
  for (const CommittedOffset& offset : offsets.offsets) {
    if (!offset.is_topic_left) lines[offset.where].committed = offset;
  }
  for (const auto& member : response->members()) {
    for (const auto& where : member.partitions()) {
      lines[{where.topic(), where.partition()}].reader = member.member_id();
    }
  }
  for (const auto& [where, line] : lines) {
    auto* partition = response->add_partitions();
    partition->set_topic(where.topic);
    partition->set_partition(where.partition);
    partition->set_committed_offset(line.committed.offset);
    partition->set_metadata(line.committed.metadata);
    partition->set_member_id(line.reader);
  }
}

void FillLags(ServiceContext& shared, const CallScope& scope, v1::DescribeGroupResponse* response,
              Callback<> done) {
  // These are questions of our own: also where the call came from another node, they may go on.
  CallScope part = scope.WithDeadline(AfterNow(kPartUs));
  part.forwarded = part.no_forward = false;
  part.anonymous_client.reset();
  std::vector<LagLine> lines;
  for (auto& partition : *response->mutable_partitions()) lines.push_back({&partition, nullptr});
  MeasureLags(shared, part, lines, /*refetch_after_us=*/0, std::move(done));
}

void DescribeHere(UnaryCall* call, const std::string& group, v1::DescribeGroupResponse* response,
                  Callback<Status> done) {
  response->Clear();
  response->set_coordinator_node_id(call->broker().self().value());
  auto described = [call, group, response,
                    done = std::move(done)](const GroupDescription& description) mutable {
    GroupError error = description.error;
    if (error == GroupError::kNone && description.state == GroupState::kDead) {
      error = GroupError::kGroupNotFound;
    }
    if (error != GroupError::kNone) return done(ErrorOf(error, group));
    ToProto(description, response);
    auto add = [call, group, response,
                done = std::move(done)](const FetchedOffsets& fetched) mutable {
      if (fetched.error != GroupError::kNone) return done(ErrorOf(fetched.error, group));
      AddPartitions(fetched, response);
      FillLags(call->shared(), call->scope(), response,
               [done = std::move(done)]() mutable { done(Status()); });
    };
    call->broker().groups().Fetch({.group = group, .where = std::nullopt},
                                  call->ContinueWith<FetchedOffsets>(std::move(add)));
  };
  call->broker().groups().Describe(group,
                                   call->ContinueWith<GroupDescription>(std::move(described)));
}

void ServeFindCoordinator(UnaryCall* call, const v1::FindCoordinatorRequest* request,
                          v1::FindCoordinatorResponse* response) {
  if (!call->Passes(CheckGroup(request->group()))) return;
  call->forwarding().FindCoordinator(
      request->group(), call->scope(), [call, response](const Result<NodeId>& node) {
        if (!node.ok()) return call->Fail(node.error());
        response->set_node_id(node->value());
        const ClusterMetadataPtr metadata = call->broker().metadata();
        const NodeInfo* info = metadata->FindNode(*node);
        if (info != nullptr && info->grpc.port != 0) {
          response->set_grpc_address(info->grpc.ToString());
        }
        call->Answer();
      });
}

void ServeListGroups(UnaryCall* call, const v1::ListGroupsRequest*,
                     v1::ListGroupsResponse* response) {
  if (call->scope().local_only()) {
    ListHere(call, [call, response](Result<v1::ListGroupsResponse> here) {
      if (!here.ok()) return call->Fail(here.error());
      *response = std::move(*here);
      call->Answer();
    });
    return;
  }
  ListAllGroups(call, call->scope(), response, [call] { call->Answer(); });
}

void ServeDescribeGroup(UnaryCall* call, const v1::DescribeGroupRequest* request,
                        v1::DescribeGroupResponse* response) {
  if (!call->Passes(CheckGroup(request->group()))) return;
  AtCoordinator<v1::DescribeGroupRequest, v1::DescribeGroupResponse>(
      call, {.request = request, .response = response, .method = &GroupAsync::DescribeGroup},
      [call, request, response](Callback<Status> done) {
        DescribeHere(call, request->group(), response, std::move(done));
      });
}

void ServeDeleteGroup(UnaryCall* call, const v1::DeleteGroupRequest* request,
                      v1::DeleteGroupResponse* response) {
  if (!call->Passes(CheckGroup(request->group()))) return;
  // Not repeated where its fate is unknown: a second time there would be no such group.
  AtCoordinator<v1::DeleteGroupRequest, v1::DeleteGroupResponse>(
      call,
      {.request = request,
       .response = response,
       .method = &GroupAsync::DeleteGroup,
       .idempotent = false},
      [call, request](Callback<Status> done) {
        call->broker().groups().DeleteGroup(
            request->group(), [request, done = std::move(done)](GroupError error) mutable {
              if (error == GroupError::kNone) return done(Status());
              done(ErrorOf(error, request->group()));
            });
      });
}

void ServeCommitOffsets(UnaryCall* call, const v1::CommitOffsetsRequest* request,
                        v1::CommitOffsetsResponse* response) {
  if (!call->Passes(CheckGroup(request->group()))) return;
  const auto offsets = OffsetsFrom(request->offsets());
  if (!offsets.ok()) return call->Fail(offsets.error());
  AtCoordinator<v1::CommitOffsetsRequest, v1::CommitOffsetsResponse>(
      call, {.request = request, .response = response, .method = &GroupAsync::CommitOffsets},
      [call, request, response, offsets = *offsets](Callback<Status> done) {
        server::CommitOffsets commit{.member = {.group = request->group(),
                                                .generation = -1,
                                                .member_id = {},
                                                .instance_id = std::nullopt},
                                     .offsets = offsets,
                                     .owner = call->scope().owner};
        std::vector<TopicPartition> where;
        for (const OffsetToCommit& offset : offsets) where.push_back(offset.where);
        call->broker().groups().Commit(
            std::move(commit), [call, request, response, where = std::move(where),
                                done = std::move(done)](const OffsetErrors& errors) mutable {
              if (errors.error != GroupError::kNone) {
                return done(ErrorOf(errors.error, request->group()));
              }
              AddFailures(errors, where, request->group(), call->broker(),
                          response->mutable_failed());
              done(Status());
            });
      });
}

void ServeFetchOffsets(UnaryCall* call, const v1::FetchOffsetsRequest* request,
                       v1::FetchOffsetsResponse* response) {
  if (!call->Passes(CheckGroup(request->group()))) return;
  if (!call->Passes(CheckPartitions(request->partitions()))) return;
  AtCoordinator<v1::FetchOffsetsRequest, v1::FetchOffsetsResponse>(
      call, {.request = request, .response = response, .method = &GroupAsync::FetchOffsets},
      [call, request, response](Callback<Status> done) {
        const int64_t wait_us =
            std::clamp<int64_t>(call->scope().MicrosLeft() / 2, 0, kStableOffsetsWaitUs);
        server::FetchOffsets fetch{
            .group = request->group(), .where = std::nullopt, .wait_for_stable_us = wait_us};
        if (!request->partitions().empty()) fetch.where.emplace();
        for (const auto& where : request->partitions()) {
          fetch.where->push_back({where.topic(), where.partition()});
        }
        call->broker().groups().Fetch(std::move(fetch), [request, response, done = std::move(done)](
                                                            const FetchedOffsets& fetched) mutable {
          if (fetched.error != GroupError::kNone) {
            return done(ErrorOf(fetched.error, request->group()));
          }
          if (IsUnstable(fetched)) return done(Unstable(request->group()));
          for (const CommittedOffset& offset : fetched.offsets) {
            ToProto(offset, response->add_offsets());
          }
          done(Status());
        });
      });
}

}  // namespace

void ListAllGroups(UnaryCall* call, const CallScope& scope, v1::ListGroupsResponse* response,
                   Callback<> done) {
  using Survey = CoordinatorSurvey<v1::ListGroupsResponse,
                                   &v1::ListGroupsResponse::mutable_unanswered_node_ids>;
  using Part = Result<v1::ListGroupsResponse>;
  const auto ask = [call](NodeId node, const CallScope& its_scope, Callback<Part> answer) {
    if (node == call->broker().self()) return ListHere(call, std::move(answer));
    call->forwarding().ListGroupsAt(node, its_scope, call->ContinueWith<Part>(std::move(answer)));
  };
  auto merge = [response, done = std::move(done)](const Survey::Parts& parts) mutable {
    for (const auto& [node, part] : parts) response->MergeFrom(part);
    auto& groups = *response->mutable_groups();
    std::sort(groups.begin(), groups.end(),
              [](const auto& a, const auto& b) { return a.group() < b.group(); });
    // A coordinator that was paused may not know yet that it has been replaced.
    const auto is_same = [](const auto& a, const auto& b) { return a.group() == b.group(); };
    groups.erase(std::unique(groups.begin(), groups.end(), is_same), groups.end());
    done();
  };
  std::make_shared<Survey>(call->broker(), kGroupsTopic, scope, ask)->Run(std::move(merge));
}

void AddGroupService(Router& router) {
  router.AddService<v1::ConsumerGroup>();
  router.AddUnary(ServeFindCoordinator);
  router.AddUnary(ServeListGroups);
  router.AddUnary(ServeDescribeGroup);
  router.AddUnary(ServeDeleteGroup);
  router.AddUnary(ServeCommitOffsets);
  router.AddUnary(ServeFetchOffsets);
  router.AddStream<v1::GroupMemberRequest>(StartGroupStream);
}

}  // namespace jangada::server::grpc_api
