// Which of a queue's settings at a mirror's source its copy gets. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/protocol/messages/32_describe_configs.h"

namespace jangada::client::mirror {

/// The settings that both clusters know. nullopt: the default here is right.
using QueueSettings = std::map<std::string, std::optional<std::string>>;

QueueSettings QueueSettingsToCopy(
    const std::vector<server::kafka::DescribeConfigsResponse::Config>& configs);

/// Whether they were read from a Jangada, whose queues keep their dead jobs for a redrive.
bool AreOfJangada(const QueueSettings& settings);

}  // namespace jangada::client::mirror
