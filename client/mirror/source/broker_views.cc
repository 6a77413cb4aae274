#include "client/mirror/source/broker_views.h"

#include <algorithm>
#include <compare>
#include <tuple>
#include <utility>

namespace jangada::client::mirror {
namespace {

using NewestLeaders = std::map<std::pair<std::string, Uuid>, std::vector<SourceLeader>>;

NewestLeaders NewestLeadersOf(const std::vector<BrokerView>& views) {
  NewestLeaders newest;
  const auto add = [&newest](const SourceCluster& cluster) {
    for (const auto& [name, topic] : cluster.topics) {
      std::vector<SourceLeader>& leaders = newest[{name, topic.id}];
      leaders.resize(std::max(leaders.size(), topic.partitions.size()));
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const SourceLeader& named = topic.partitions[i];
        if (named.epoch > leaders[i].epoch ||
            (named.epoch == leaders[i].epoch && leaders[i].broker < 0))
          leaders[i] = named;
      }
    }
  };
  for (const BrokerView& view : views) {
    add(view.cluster);
    add(view.internal);
  }
  return newest;
}

/// The signs that a view is old, the surest first.
struct Staleness {
  int64_t older_epochs = 0;
  /// The views that do not list its broker. A cluster drops a broker that it does not hear from,
  /// which is the only sign if that broker led nothing.
  int64_t dropped_by = 0;
  friend auto operator<=>(const Staleness&, const Staleness&) = default;
};

Staleness StalenessOf(const BrokerView& view, const std::vector<BrokerView>& all,
                      const NewestLeaders& newest) {
  Staleness staleness;
  for (const SourceCluster* cluster : {&view.cluster, &view.internal}) {
    for (const auto& [name, topic] : cluster->topics) {
      const std::vector<SourceLeader>& leaders = newest.at({name, topic.id});
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        if (topic.partitions[i].epoch < leaders[i].epoch) ++staleness.older_epochs;
      }
    }
  }
  const auto lists_it = [&view](const BrokerView& one) { return one.cluster.Lists(view.address); };
  if (const auto listed_by = std::ranges::count_if(all, lists_it); listed_by > 0)
    staleness.dropped_by = std::ssize(all) - listed_by;
  return staleness;
}

}  // namespace

SourceLeader SourceCluster::LeaderOf(const std::string& topic, const Uuid& topic_id,
                                     int32_t partition) const {
  if (!Has(topic, topic_id)) return {};
  const std::vector<SourceLeader>& leaders = topics.at(topic).partitions;
  const auto index = static_cast<size_t>(partition);
  return index < leaders.size() ? leaders[index] : SourceLeader();
}

bool SourceCluster::Lists(const HostPort& address) const {
  return std::ranges::any_of(brokers, [&address](const auto& one) {
    return one.second.port == address.port && one.second.host == address.host;
  });
}

std::string AddressText(const HostPort& address) {
  return address.host + ":" + std::to_string(address.port);
}

BrokerView ViewOf(HostPort address, const server::kafka::MetadataResponse& metadata,
                  const NamePattern& names) {
  BrokerView view{.address = std::move(address), .cluster = {}};
  view.cluster.id = metadata.cluster_id.value_or("unknown");
  for (const auto& broker : metadata.brokers) {
    view.cluster.brokers[broker.node_id] = {broker.host, static_cast<uint16_t>(broker.port)};
  }
  for (const auto& topic : metadata.topics) {
    if (!topic.name || topic.partitions.empty()) continue;
    if (!topic.is_internal && !names.Matches(*topic.name)) continue;
    SourceTopic& ours = (topic.is_internal ? view.internal : view.cluster).topics[*topic.name];
    ours.id = topic.id;
    ours.partitions.resize(topic.partitions.size());
    for (const auto& partition : topic.partitions) {
      const auto index = static_cast<size_t>(partition.index);
      if (index < ours.partitions.size())
        ours.partitions[index] = {partition.leader_id, partition.leader_epoch};
    }
  }
  return view;
}

MergedView MergeViews(std::vector<BrokerView> views) {
  std::erase_if(views, [id = views.front().cluster.id](const BrokerView& view) {
    return view.cluster.id != id;
  });
  const NewestLeaders leaders = NewestLeadersOf(views);
  // Behind an address that no broker has, such as a load balancer's, may be a dropped broker.
  std::vector<std::tuple<Staleness, bool, size_t>> ranks;
  ranks.reserve(views.size());
  for (const BrokerView& view : views) {
    ranks.emplace_back(StalenessOf(view, views, leaders), !view.cluster.Lists(view.address),
                       ranks.size());
  }
  const auto [least, is_least_alias, newest] = std::ranges::min(ranks);
  MergedView merged{.cluster = views[newest].cluster, .newest = views[newest].address};
  // A new topic reaches the sound brokers one after the other, and must not seem to come and go.
  for (const auto& [staleness, is_alias, index] : ranks) {
    const auto& topics = views[index].cluster.topics;
    if (staleness == least && is_alias == is_least_alias)
      merged.cluster.topics.insert(topics.begin(), topics.end());
  }
  for (auto& [name, topic] : merged.cluster.topics) topic.partitions = leaders.at({name, topic.id});
  for (const auto& [id, address] : merged.cluster.brokers) {
    const auto is_its_view = [name = AddressText(address)](const BrokerView& view) {
      return AddressText(view.address) == name;
    };
    if (std::ranges::none_of(views, is_its_view)) merged.silent.push_back(address);
  }
  return merged;
}

}  // namespace jangada::client::mirror
