#include "server/config/environment.h"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <set>
#include <string_view>

#include "base/result.h"
#include "server/config/config_table.h"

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

Error NoSuchOption(const std::string& variable) {
  // Only the first underscore can be a dot, since no key has more than two levels.
  std::string guess = variable.substr(kPrefix.size());
  for (char& c : guess) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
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
  text.erase(text.find_last_not_of("\r\n") + 1);
  return text;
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
  std::string name = key;
  for (char& c : name) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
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
      problems.push_back(setting.error().message);
    } else if (!keys.insert(setting->key).second) {
      problems.push_back(VariableOf(setting->key) +
                         ": is set both directly and by a file; remove one of them.");
    } else {
      all.push_back(setting->key + "=" + setting->value);
    }
  }
  all.insert(all.end(), settings.begin(), settings.end());
  LoadedConfig loaded = LoadConfig(path, all);
  loaded.problems.insert(loaded.problems.begin(), problems.begin(), problems.end());
  return loaded;
}

}  // namespace jangada::server
