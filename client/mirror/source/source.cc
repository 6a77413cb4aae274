#include "client/mirror/source/source.h"

#include <algorithm>
#include <utility>

#include "server/kafka/protocol/messages/02_list_offsets.h"
#include "server/kafka/protocol/messages/03_metadata.h"
#include "server/kafka/protocol/messages/74_list_config_resources.h"

namespace jangada::client::mirror {
namespace {

// The oldest are those of Kafka 2.1, which brought zstd and leader epochs.
constexpr Versions kMetadataVersions{7, 12};
constexpr Versions kListOffsetsVersions{4, 7};
constexpr Versions kFetchByNameVersions{10, 12};
constexpr Versions kFetchVersions{10, 13};
constexpr Versions kConfigsVersions{1, 4};

constexpr size_t kSettingsAtOnce = 500;  // topics
constexpr int32_t kLeastPartitionFetchBytes = 1 << 20;

Error NotAnswered() { return {ErrorCode::kUnavailable, "the source did not answer for it"}; }

SourceCluster ClusterOf(const kafka::MetadataResponse& metadata, const NamePattern& names) {
  SourceCluster cluster{.id = metadata.cluster_id.value_or("unknown"), .brokers = {}, .topics = {}};
  for (const auto& broker : metadata.brokers) {
    cluster.brokers[broker.node_id] = {broker.host, static_cast<uint16_t>(broker.port)};
  }
  for (const auto& topic : metadata.topics) {
    if (!topic.name || topic.is_internal || topic.partitions.empty() || !names.Matches(*topic.name))
      continue;
    SourceTopic& ours = cluster.topics[*topic.name];
    ours.id = topic.id;
    ours.partitions.resize(topic.partitions.size());
    for (const auto& partition : topic.partitions) {
      const auto index = static_cast<size_t>(partition.index);
      if (index < ours.partitions.size())
        ours.partitions[index] = {partition.leader_id, partition.leader_epoch};
    }
  }
  return cluster;
}

/// The entry of `name` at the end of a request's topics. Places keep their order in a request.
auto& LastTopic(auto& topics, const std::string& name) {
  if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
  return topics.back();
}

}  // namespace

Result<SourceCluster> Source::Describe(const NamePattern& topics) {
  std::vector<HostPort> addresses = options_.bootstrap;
  for (const auto& [id, address] : brokers_) addresses.push_back(address);
  kafka::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  for (size_t left = addresses.size() + (any_ == nullptr ? 0 : 1);; --left) {
    if (any_ == nullptr) {
      any_ = std::make_unique<SourceConnection>(addresses[turn_++ % addresses.size()], options_,
                                                stop_);
    }
    const auto metadata = any_->Call(request, kMetadataVersions);
    if (metadata.ok() && !metadata->brokers.empty()) {
      SourceCluster cluster = ClusterOf(*metadata, topics);
      brokers_ = cluster.brokers;
      return cluster;
    }
    any_.reset();
    if (metadata.ok() && left == 1) return Error{ErrorCode::kUnavailable, "the source is starting"};
    if (metadata.ok()) continue;
    if (left == 1 || metadata.error().code != ErrorCode::kUnavailable) {
      const bool may_need_login =
          options_.mechanism.empty() && metadata.error().message.ends_with("closed the connection");
      return Error{metadata.error().code,
                   metadata.error().message + (may_need_login ? "; does it need SASL?" : "")};
    }
  }
}

Result<SourceConnection*> Source::Broker(int32_t id) {
  const auto address = brokers_.find(id);
  if (address == brokers_.end())
    return Error{ErrorCode::kUnavailable, "it has no leader at the source"};
  std::unique_ptr<SourceConnection>& connection = connections_[id];
  if (connection == nullptr || connection->address().host != address->second.host ||
      connection->address().port != address->second.port) {
    connection = std::make_unique<SourceConnection>(address->second, options_, stop_);
  }
  TRY(connection->Connect());
  return connection.get();
}

Result<std::set<std::string>> Source::Hidden(const std::vector<std::string>& topics) {
  std::set<std::string> hidden;
  if (topics.empty()) return hidden;
  kafka::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  auto& named = request.topics.emplace();
  for (const std::string& topic : topics) named.emplace_back().name = topic;
  TRY_ASSIGN(const auto metadata, AnyBroker().Call(request, kMetadataVersions));
  for (const auto& topic : metadata.topics) {
    if (topic.name && topic.error_code == kafka::Code::kTopicAuthorizationFailed)
      hidden.insert(*topic.name);
  }
  return hidden;
}

Result<std::vector<std::string>> Source::ConfiguredGroups() {
  using Request = kafka::ListConfigResourcesRequest;
  constexpr Versions kWithGroups{1, 1};
  std::vector<std::string> groups;
  if (!may_list_settings_ || !AnyBroker().Offers(Request::kKey, kWithGroups)) return groups;
  TRY_ASSIGN(const auto listed,
             AnyBroker().Call(Request{{Request::Response::kGroup}}, kWithGroups));
  may_list_settings_ = listed.error_code != kafka::Code::kClusterAuthorizationFailed;
  for (const auto& resource : listed.resources) groups.push_back(resource.name);
  return groups;
}

Result<std::map<std::string, Result<Settings>>> Source::SettingsOf(
    const std::vector<std::string>& topics) {
  std::map<std::string, Result<Settings>> all;
  for (size_t from = 0; from < topics.size(); from += kSettingsAtOnce) {
    kafka::DescribeConfigsRequest request;
    for (size_t i = from; i < std::min(topics.size(), from + kSettingsAtOnce); ++i) {
      request.resources.push_back({kafka::ResourceType::kTopic, topics[i], std::nullopt});
    }
    TRY_ASSIGN(const auto response, AnyBroker().Call(request, kConfigsVersions));
    for (const auto& result : response.results) {
      if (result.error_code != kafka::Code::kNone) {
        const Error error = SourceError(result.error_code);
        all.emplace(
            result.resource_name,
            Error{error.code, "its settings cannot be read (DescribeConfigs): " + error.message});
        continue;
      }
      all.emplace(result.resource_name, SettingsToCopy(result.configs));
    }
  }
  for (const std::string& topic : topics) all.emplace(topic, NotAnswered());
  return all;
}

std::vector<Result<int64_t>> Source::ListOffsets(const std::vector<SourcePlace>& places,
                                                 Bound bound) {
  constexpr int64_t kLatest = -1;
  constexpr int64_t kEarliest = -2;
  std::vector<Result<int64_t>> offsets(places.size(), NotAnswered());
  std::map<int32_t, std::map<TopicPartition, size_t>> by_broker;
  for (size_t i = 0; i < places.size(); ++i)
    by_broker[places[i].leader.broker][places[i].where] = i;
  for (const auto& [broker, asked] : by_broker) {
    kafka::ListOffsetsRequest request;
    if (bound == Bound::kStableEnd) request.isolation_level = kafka::kReadCommitted;
    for (const auto& [where, i] : asked) {
      LastTopic(request.topics, where.topic)
          .partitions.push_back({where.partition, places[i].leader.epoch,
                                 bound == Bound::kStart ? kEarliest : kLatest});
    }
    const Result<SourceConnection*> connection = Broker(broker);
    const auto response =
        connection.ok() ? (*connection)->Call(request, kListOffsetsVersions) : connection.error();
    if (!response.ok()) {
      for (const auto& [where, i] : asked) offsets[i] = response.error();
      continue;
    }
    for (const auto& topic : response->topics) {
      for (const auto& partition : topic.partitions) {
        const auto found = asked.find({topic.name, partition.index});
        if (found == asked.end()) continue;
        if (partition.error_code != kafka::Code::kNone) {
          offsets[found->second] = SourceError(partition.error_code);
        } else if (partition.offset >= 0) {
          offsets[found->second] = partition.offset;
        }
      }
    }
  }
  return offsets;
}

std::vector<Result<CommittedPiece>> Source::Fetch(const std::vector<SourcePlace>& places,
                                                  FetchLimits limits) {
  if (places.empty()) return {};
  kafka::FetchRequest request;
  request.max_wait_ms = limits.wait_ms;
  request.min_bytes = 1;
  request.max_bytes = limits.max_bytes;
  request.isolation_level = kafka::kReadCommitted;
  const int32_t share =
      std::max(kLeastPartitionFetchBytes, limits.max_bytes / static_cast<int32_t>(places.size()));
  std::map<Uuid, std::string_view> names;
  std::map<std::pair<std::string_view, int32_t>, size_t> asked;
  for (const SourcePlace& place : places) {
    auto& topic = LastTopic(request.topics, place.where.topic);
    topic.id = place.topic_id;
    topic.partitions.push_back({.index = place.where.partition,
                                .current_leader_epoch = place.leader.epoch,
                                .fetch_offset = place.offset,
                                .max_bytes = std::min(share, limits.max_bytes)});
    names[place.topic_id] = place.where.topic;
    asked.emplace(std::pair<std::string_view, int32_t>(place.where.topic, place.where.partition),
                  static_cast<size_t>(&place - places.data()));
  }
  const Versions versions = names.contains(Uuid()) ? kFetchByNameVersions : kFetchVersions;
  const Result<SourceConnection*> connection = Broker(places.front().leader.broker);
  auto response =
      connection.ok() ? (*connection)->Call(request, versions, limits.wait_ms) : connection.error();
  if (response.ok() && response->error_code != kafka::Code::kNone)
    response = SourceError(response->error_code);
  if (!response.ok()) return std::vector<Result<CommittedPiece>>(places.size(), response.error());
  // A broker that holds a client to its quota answers for no partition, and says for how long.
  std::vector<Result<CommittedPiece>> pieces(
      places.size(), response->throttle_time_ms > 0 ? Error{ErrorCode::kThrottled, "over its quota"}
                                                    : NotAnswered());
  for (const auto& topic : response->topics) {
    const std::string_view name = topic.name.empty() ? names[topic.id] : topic.name;
    for (const auto& partition : topic.partitions) {
      const auto found = asked.find({name, partition.index});
      if (found == asked.end()) continue;
      if (partition.error_code == kafka::Code::kNone) {
        pieces[found->second] = CommittedOf(partition, places[found->second].offset);
      } else {
        pieces[found->second] = SourceError(partition.error_code);
      }
    }
  }
  return pieces;
}

size_t FirstOfNextFetch(const std::vector<SourcePlace>& places,
                        const std::vector<Result<CommittedPiece>>& pieces) {
  size_t last_served = 0;
  for (size_t i = 1; i < places.size(); ++i) {
    if (!pieces[i].ok()) continue;
    if (pieces[i]->next_offset > places[i].offset) {
      last_served = i;
    } else if (places[i].offset < pieces[i]->stable_end) {
      return i;
    }
  }
  return last_served + 1 < places.size() ? last_served + 1 : 0;
}

std::vector<SourcePlace> PlacesOf(const SourceCluster& cluster) {
  std::vector<SourcePlace> places;
  for (const auto& [name, topic] : cluster.topics) {
    int32_t partition = 0;
    for (const SourceLeader& leader : topic.partitions)
      places.push_back({{name, partition++}, topic.id, leader});
  }
  return places;
}

std::string NameOf(const TopicPartition& where) {
  return where.topic + "/" + std::to_string(where.partition);
}

}  // namespace jangada::client::mirror
