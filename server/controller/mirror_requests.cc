// Where mirrors are created, follow their sources, and are promoted and demoted: the controller's
// leader plans one record for each request. Runs on group 0's shard.
#include <utility>

#include "server/cluster/mirror_steps.h"
#include "server/cluster/topic_config.h"
#include "server/controller/controller_leader.h"

namespace jangada::server {

Result<record::Body> ControllerLeader::Plan(const request::ChangeMirror& request) const {
  const MirrorChange& change = request.change;
  if (change.kind == MirrorChange::Kind::kFollow) return PlanFollow(change);
  const auto topic = metadata().FindTopic(change.topic);
  if (topic == nullptr || topic->kind != TopicKind::kRecords) {
    return Error{ErrorCode::kUnknownTopic, "there is no topic '" + change.topic + "'"};
  }
  MirrorState state = topic->mirror;
  const bool demotes = change.kind == MirrorChange::Kind::kDemote;
  if (!demotes && state.generation == 0) {
    return Error{ErrorCode::kFailedPrecondition, "topic '" + change.topic + "' is no mirror"};
  }
  if (state.is_mirror() != demotes) {
    ++state.generation;
    if (demotes) state.source = {};
  }
  return record::Body(record::SetMirror{topic->name, topic->id, std::move(state)});
}

Result<record::Body> ControllerLeader::PlanFollow(const MirrorChange& follow) const {
  const auto topic = metadata().FindTopic(follow.topic);
  TRY_ASSIGN(const FollowStep step, NextFollowStep(topic.get(), follow));
  if (step == FollowStep::kCreate) {
    request::CreateTopic create;
    create.name = follow.topic;
    create.id = follow.id;
    create.partitions = follow.partitions;
    create.replication_factor = follow.replication_factor;
    create.configs = follow.configs;
    TRY_ASSIGN(record::Body body, Plan(create));
    std::get<record::CreateTopic>(body).mirror = {
        .generation = 1, .source = follow.source, .first_term = follow.first_term};
    return body;
  }
  if (step == FollowStep::kAddPartitions) {
    return PlanPartitions(*topic, {{}, follow.topic, follow.partitions, {}});
  }
  if (step == FollowStep::kAlterSettings) {
    return Plan(
        request::AlterTopicConfigs{{}, follow.topic, SettingChanges(*topic, follow.configs)});
  }
  MirrorState state = topic->mirror;
  state.source = follow.source;
  return record::Body(record::SetMirror{topic->name, topic->id, std::move(state)});
}

}  // namespace jangada::server
