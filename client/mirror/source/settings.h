// Which settings make a copy behave like its source topic. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/kafka/protocol/messages/32_describe_configs.h"

namespace jangada::client::mirror {

using Settings = std::map<std::string, std::string>;

/// All that is set on the topic or on its brokers, and the source's defaults that differ from ours.
/// What older Kafkas and Redpanda say in other words is translated.
Settings SettingsToCopy(const std::vector<server::kafka::DescribeConfigsResponse::Config>& configs);

}  // namespace jangada::client::mirror
