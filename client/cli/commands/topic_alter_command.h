// jangada topic alter, and the option for settings that `topic create` shares with it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/parser/command.h"

namespace jangada::client {

Command AlterTopicRow();

/// --set KEY=VALUE, which may be repeated.
Option TopicSettingOption(std::vector<std::string>* pairs);
/// The settings as the API takes them.
Result<std::map<std::string, std::string>> ParseTopicSettings(
    const std::vector<std::string>& pairs);

}  // namespace jangada::client
