#include "client/mirror/source/source.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "server/kafka/protocol/messages/02_list_offsets.h"
#include "server/kafka/protocol/messages/03_metadata.h"
#include "server/kafka/protocol/messages/23_offset_for_leader_epoch.h"
#include "server/kafka/protocol/messages/74_list_config_resources.h"

namespace jangada::client::mirror {
namespace {

// The oldest are those of Kafka 2.1, which brought zstd and leader epochs.
constexpr Versions kListOffsetsVersions{4, 7};
constexpr Versions kFetchByNameVersions{10, 12};
constexpr Versions kFetchVersions{10, 13};
constexpr Versions kConfigsVersions{1, 4};
// Before Kafka 2.3 only brokers may ask.
constexpr Versions kEpochEndVersions{3, 4};

constexpr size_t kSettingsAtOnce = 500;  // topics
constexpr int32_t kLeastPartitionFetchBytes = 1 << 20;

Error NotAnswered() { return {ErrorCode::kUnavailable, "the source did not answer for it"}; }

server::MirrorState MirrorStateIn(
    const std::vector<kafka::DescribeConfigsResponse::Config>& configs) {
  server::MirrorState state;
  for (const auto& config : configs) {
    const std::string value = config.value.value_or("");
    if (config.name == server::kMirrorGenerationKey)
      std::from_chars(value.data(), value.data() + value.size(), state.generation);
    if (config.name == server::kMirrorSourceClusterKey) state.source.cluster_id = value;
    if (config.name == server::kMirrorSourceTopicKey)
      state.source.topic_id = Uuid::Parse(value).value_or(Uuid());
  }
  return state;
}

/// The entry of `name` at the end of a request's topics. Places keep their order in a request.
auto& LastTopic(auto& topics, const std::string& name) {
  if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
  return topics.back();
}

}  // namespace

Result<SourceCluster> Source::Describe(const NamePattern& topics, Brokers asked) {
  TRY_ASSIGN(MergedView view, survey_.Ask(topics, asked));
  brokers_ = view.cluster.brokers;
  return std::move(view.cluster);
}

std::vector<Status> Source::ConfirmLeaders(const NamePattern& topics,
                                           const std::vector<SourcePlace>& places) {
  if (places.empty()) return {};
  Result<MergedView> view = survey_.Ask(topics, Brokers::kAll);
  if (view.ok() && !view->silent.empty()) {
    view =
        Error{ErrorCode::kUnavailable, "its leader is not confirmed, because the source's broker " +
                                           AddressText(view->silent.front()) + " does not answer"};
  }
  if (!view.ok()) return std::vector<Status>(places.size(), view.error());
  std::vector<Status> confirmed;
  confirmed.reserve(places.size());
  for (const SourcePlace& place : places) {
    const bool leads = place.leader == view->cluster.LeaderOf(place.where.topic, place.topic_id,
                                                              place.where.partition);
    confirmed.push_back(leads ? Status() : SourceError(kafka::Code::kFencedLeaderEpoch));
  }
  return confirmed;
}

Result<SourceConnection*> Source::Broker(int32_t id) {
  const auto address = brokers_.find(id);
  if (address == brokers_.end())
    return Error{ErrorCode::kUnavailable, "it has no leader at the source"};
  std::unique_ptr<SourceConnection>& connection = connections_[id];
  if (connection == nullptr || connection->address().host != address->second.host ||
      connection->address().port != address->second.port) {
    connection = std::make_unique<SourceConnection>(address->second, options_,
                                                    [this] { return stop_.load(); });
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
  TRY_ASSIGN(const auto metadata, NewestBroker().Call(request, kMetadataVersions));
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
  if (!may_list_settings_ || !NewestBroker().Offers(Request::kKey, kWithGroups)) return groups;
  TRY_ASSIGN(const auto listed,
             NewestBroker().Call(Request{{Request::Response::kGroup}}, kWithGroups));
  may_list_settings_ = listed.error_code != kafka::Code::kClusterAuthorizationFailed;
  for (const auto& resource : listed.resources) groups.push_back(resource.name);
  return groups;
}

template <class T>
Result<std::map<std::string, Result<T>>> Source::DescribeTopics(
    const std::vector<std::string>& topics, const std::optional<std::vector<std::string>>& keys,
    T (*read)(const Configs&)) {
  std::map<std::string, Result<T>> all;
  for (size_t from = 0; from < topics.size(); from += kSettingsAtOnce) {
    kafka::DescribeConfigsRequest request;
    for (size_t i = from; i < std::min(topics.size(), from + kSettingsAtOnce); ++i) {
      request.resources.push_back({kafka::ResourceType::kTopic, topics[i], keys});
    }
    TRY_ASSIGN(const auto response, NewestBroker().Call(request, kConfigsVersions));
    for (const auto& result : response.results) {
      if (result.error_code != kafka::Code::kNone) {
        const Error error = SourceError(result.error_code);
        all.emplace(
            result.resource_name,
            Error{error.code, "its settings cannot be read (DescribeConfigs): " + error.message});
        continue;
      }
      all.emplace(result.resource_name, read(result.configs));
    }
  }
  for (const std::string& topic : topics) all.emplace(topic, NotAnswered());
  return all;
}

Result<std::map<std::string, Result<Settings>>> Source::SettingsOf(
    const std::vector<std::string>& topics) {
  return DescribeTopics(topics, std::nullopt, SettingsToCopy);
}

Result<std::map<std::string, Result<server::MirrorState>>> Source::MirrorStatesOf(
    const std::vector<std::string>& topics) {
  const std::vector<std::string> keys = {
      server::kMirrorGenerationKey, server::kMirrorSourceClusterKey, server::kMirrorSourceTopicKey};
  return DescribeTopics(topics, keys, MirrorStateIn);
}

template <class Request>
std::vector<Result<int64_t>> Source::AskLeaders(const std::vector<SourcePlace>& places,
                                                const Request& blank, Versions versions,
                                                const auto& partition_of, const auto& offset_of) {
  std::vector<Result<int64_t>> offsets(places.size(), NotAnswered());
  std::map<int32_t, std::map<TopicPartition, size_t>> by_broker;
  for (size_t i = 0; i < places.size(); ++i)
    by_broker[places[i].leader.broker][places[i].where] = i;
  for (const auto& [broker, asked] : by_broker) {
    Request request = blank;
    for (const auto& [where, i] : asked)
      LastTopic(request.topics, where.topic).partitions.push_back(partition_of(i));
    const Result<SourceConnection*> connection = Broker(broker);
    const auto response =
        connection.ok() ? (*connection)->Call(request, versions) : connection.error();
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
        } else {
          offsets[found->second] = offset_of(partition);
        }
      }
    }
  }
  return offsets;
}

std::vector<Result<int64_t>> Source::ListOffsets(const std::vector<SourcePlace>& places,
                                                 Bound bound) {
  constexpr int64_t kLatest = -1;
  constexpr int64_t kEarliest = -2;
  kafka::ListOffsetsRequest blank;
  if (bound == Bound::kStableEnd) blank.isolation_level = kafka::kReadCommitted;
  const auto partition_of = [&](size_t i) -> kafka::ListOffsetsRequest::Partition {
    return {places[i].where.partition, places[i].leader.epoch,
            bound == Bound::kStart ? kEarliest : kLatest};
  };
  const auto offset_of = [](const auto& answer) -> Result<int64_t> {
    if (answer.offset < 0) return NotAnswered();
    return answer.offset;
  };
  return AskLeaders(places, blank, kListOffsetsVersions, partition_of, offset_of);
}

std::vector<Result<int64_t>> Source::EndsOfEpochs(const std::vector<SourcePlace>& places,
                                                  const std::vector<int32_t>& epochs) {
  const auto partition_of = [&](size_t i) -> kafka::OffsetForLeaderEpochRequest::Partition {
    return {places[i].where.partition, places[i].leader.epoch, epochs[i]};
  };
  const kafka::OffsetForLeaderEpochRequest as_consumer{.replica_id = -1, .topics = {}};
  std::vector<Result<int64_t>> ends =
      AskLeaders(places, as_consumer, kEpochEndVersions, partition_of,
                 [](const auto& answer) { return answer.end_offset; });
  for (Result<int64_t>& end : ends) {
    if (!end.ok() && end.error().code == ErrorCode::kUnsupportedVersion) end = int64_t{-1};
  }
  return ends;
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
