#include "client/cli/output/maintenance_json.h"

#include <nlohmann/json.hpp>

#include "client/cli/output/json_values.h"

namespace jangada::client::json {
namespace {

Json LoadOf(const NodeLoad& load) {
  return {{"leaders", load.leaders}, {"replicas", load.replicas}, {"bytes", load.bytes}};
}

}  // namespace

std::string Balance(const BalancePlan& plan, bool applied) {
  Json moves = Json::array();
  for (const Move& move : plan.moves) {
    moves.push_back({{"topic", move.where.topic},
                     {"partition", move.where.partition},
                     {"from", move.from},
                     {"to", move.to},
                     {"copy_bytes", move.copy_bytes}});
  }
  Json nodes = Json::array();
  for (const auto& [node, before] : plan.before) {
    nodes.push_back(
        {{"node", node}, {"before", LoadOf(before)}, {"after", LoadOf(plan.after.at(node))}});
  }
  return Document({{"applied", applied}, {"moves", moves}, {"nodes", nodes}});
}

std::string TopicSizes(const std::vector<std::pair<std::string, int64_t>>& sizes) {
  Json topics = Json::array();
  for (const auto& [topic, bytes] : sizes) topics.push_back({{"topic", topic}, {"bytes", bytes}});
  return Document({{"topics", std::move(topics)}});
}

std::string AlteredReplicas(const std::vector<std::string>& topics, int32_t replicas) {
  return Document({{"topics", topics}, {"replicas", replicas}});
}

std::string Trash(const TrashView& trash) {
  Json topics = Json::array();
  for (const TrashView::Topic& topic : trash.topics) {
    topics.push_back({{"topic", topic.name},
                      {"id", topic.id},
                      {"partitions", topic.partitions},
                      {"replicas", topic.replicas},
                      {"deleted_at_ms", topic.deleted_at_ms}});
  }
  return Document({{"topics", topics}, {"retention_ms", trash.retention_ms}});
}

std::string Drained(int32_t node, bool drained, const std::vector<std::string>& obstacles) {
  return Document({{"node", node},
                   {"drained", drained},
                   {"may_stop", obstacles.empty()},
                   {"obstacles", obstacles}});
}

}  // namespace jangada::client::json
