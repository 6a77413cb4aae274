#include "server/config/environment.h"

#include <algorithm>
#include <fstream>
#include <set>
#include <string_view>

#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "server/config/config_table.h"
#include "server/config/kafka_names.h"

namespace jangada::server {
namespace {

constexpr std::string_view kPrefix = "JANGADA_SET_";
constexpr std::string_view kFileSuffix = "_FILE";
constexpr size_t kMaxFileBytes = 64 << 10;

struct Setting {
  std::string key;
  std::string value;
};

Error Wrong(const std::string& variable, const std::string& sentence) {
  return {ErrorCode::kInvalidArgument, variable + ": " + sentence};
}

/// Empty: no option has that variable.
std::string KeyOf(const std::string& variable) {
  for (const Option& option : OptionTable()) {
    if (VariableOf(option.key) == variable) return option.key;
  }
  return "";
}

/// `name`: in lower case. Kafka's images take an option as KAFKA_NUM_PARTITIONS, or with
/// KAFKA_CFG_.
std::string AdviceForKafkaVariable(std::string name) {
  std::ranges::replace(name, '_', '.');
  for (const std::string_view prefix : {"", "kafka.", "kafka.cfg."}) {
    if (!name.starts_with(prefix)) continue;
    const std::string key = name.substr(prefix.size());
    const auto known = std::ranges::find(KafkaNames(), key, &KafkaName::kafka);
    if (known != KafkaNames().end() && known->kind == KafkaName::Kind::kOption) {
      return "this is Kafka's name; here the variable is " + VariableOf(std::string(known->ours));
    }
    if (std::string advice = AdviceForKafkaName(key); !advice.empty()) return advice;
  }
  return {};
}

Error NoSuchOption(const std::string& variable) {
  std::string guess = LowerCase(variable.substr(kPrefix.size()));
  if (const std::string advice = AdviceForKafkaVariable(guess); !advice.empty()) {
    return Wrong(variable, advice + ".");
  }
  // Only the first underscore can be a dot, since no key has more than two levels.
  if (const size_t at = guess.find('_'); at != std::string::npos) guess[at] = '.';
  const std::string nearest = NearestKey(guess);
  return Wrong(variable,
               nearest.empty()
                   ? "there is no such option; `jangada-server --help` lists them."
                   : "there is no such option; did you mean " + VariableOf(nearest) + "?");
}

/// The text of the file, without the line ends that close it.
Result<std::string> ReadValue(const std::string& variable, const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kMaxFileBytes + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.eof()) return Wrong(variable, path + " must be a readable file of at most 64 KiB.");
  text.resize(static_cast<size_t>(file.gcount()));
  const Result<std::string> decoded = DecodeText(text, path);
  if (!decoded.ok()) return Wrong(variable, decoded.error().message + ".");
  return decoded->substr(0, decoded->find_last_not_of('\n') + 1);
}

std::string QuotesHint(const std::string& value) {
  if (!IsInQuotes(value)) return {};
  return " The quotes are part of its value; an env file keeps them, so leave them out.";
}

/// An option whose own name ends in "file" comes first.
Result<Setting> SettingOf(const std::string& variable, const std::string& value) {
  if (const std::string key = KeyOf(variable); !key.empty()) return Setting{key, value};
  if (!variable.ends_with(kFileSuffix)) return NoSuchOption(variable);
  const std::string key = KeyOf(variable.substr(0, variable.size() - kFileSuffix.size()));
  if (key.empty()) return NoSuchOption(variable);
  TRY_ASSIGN(const std::string text, ReadValue(variable, value));
  return Setting{key, text};
}

}  // namespace

std::string VariableOf(const std::string& key) {
  std::string name = UpperCase(key);
  std::ranges::replace(name, '.', '_');
  return std::string(kPrefix) + name;
}

LoadedConfig LoadConfigWithEnvironment(const std::optional<std::string>& path,
                                       const std::vector<std::string>& environment,
                                       const std::vector<std::string>& settings) {
  std::vector<std::string> all;
  std::vector<std::string> problems;
  std::set<std::string> keys;
  for (const std::string& entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kPrefix) || equals == std::string::npos) continue;
    const Result<Setting> setting = SettingOf(entry.substr(0, equals), entry.substr(equals + 1));
    if (!setting.ok()) {
      problems.push_back(setting.error().message + QuotesHint(entry.substr(equals + 1)));
    } else if (!keys.insert(setting->key).second) {
      problems.push_back(VariableOf(setting->key) +
                         ": is set both directly and by a file; remove one of them.");
    } else {
      all.push_back(setting->key + "=" + setting->value);
    }
  }
  all.insert(all.end(), settings.begin(), settings.end());
  LoadedConfig loaded = LoadConfig(path, all);
  for (std::string& problem : loaded.problems) {
    for (const std::string& setting : all) {
      const size_t equals = setting.find('=');
      if (equals == std::string::npos || !problem.starts_with(setting.substr(0, equals) + ":")) {
        continue;
      }
      problem += QuotesHint(setting.substr(equals + 1));
    }
  }
  loaded.problems.insert(loaded.problems.begin(), problems.begin(), problems.end());
  return loaded;
}

}  // namespace jangada::server
