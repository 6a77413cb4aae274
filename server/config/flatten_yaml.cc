#include "server/config/flatten_yaml.h"

#include <algorithm>

#include "server/config/config_table.h"

namespace jangada::server {
namespace {

using Problems = std::vector<std::string>;

/// A seed node in the file is `{id: 1, address: host:port}` or "1@host:port"; both become the
/// latter.
std::string SeedNodeText(const YAML::Node& item, const std::string& key, Problems& problems) {
  if (item.IsMap() && item.size() == 2 && item["id"] && item["address"] && item["id"].IsScalar() &&
      item["address"].IsScalar()) {
    return item["id"].Scalar() + "@" + item["address"].Scalar();
  }
  problems.push_back(key + ": each seed node must be written as {id: 1, address: host:port}.");
  return "";
}

/// A listener in the file is a map, or the text of a command line, which the map becomes.
std::string ListenerText(const YAML::Node& item, const std::string& key, Problems& problems) {
  size_t known = 0;
  const auto field = [&](const char* name) {
    if (!item.IsMap() || !item[name] || !item[name].IsScalar()) return std::string();
    ++known;
    return item[name].Scalar();
  };
  std::string text = field("name") + "=" + field("protocol") + "://" + field("listen");
  const bool complete = known == 3;
  text += "/" + field("advertised");
  if (complete && known == item.size()) return text;
  problems.push_back(
      key +
      ": each listener must be written as {name: OUTSIDE, listen: host:port, advertised: "
      "host:port, protocol: SASL_SSL}; only advertised may be left out.");
  return "";
}

std::string ItemText(const YAML::Node& item, const std::string& key, Problems& problems) {
  if (item.IsScalar()) return item.Scalar();
  if (key == "kafka.listeners") return ListenerText(item, key, problems);
  if (key.starts_with("cluster.")) return SeedNodeText(item, key, problems);
  problems.push_back(key + ": each item must be plain text; put it in quotes.");
  return "";
}

/// Between the items of a list, as a command line has them. Names may have commas in them.
char SeparatorOf(const std::string& key) {
  const bool lists_names = std::ranges::any_of(OptionTable(), [&key](const Option& option) {
    return key == option.key &&
           std::holds_alternative<FieldOf<std::vector<std::string>>>(option.field);
  });
  return lists_names ? ';' : ',';
}

/// "raft", where options are called raft.something.
bool IsSection(const std::string& key) {
  const std::vector<Option>& options = OptionTable();
  return std::any_of(options.begin(), options.end(), [&key](const Option& option) {
    return std::string_view(option.key).starts_with(key + ".");
  });
}

}  // namespace

void FlattenYaml(const YAML::Node& node, const std::string& key,
                 std::vector<std::pair<std::string, std::string>>& pairs, Problems& problems) {
  if (node.IsMap()) {
    for (const auto& item : node) {
      if (!item.first.IsScalar()) {
        problems.push_back((key.empty() ? "file" : key) + ": the names of options must be words.");
        continue;
      }
      const std::string name = item.first.Scalar();
      FlattenYaml(item.second, key.empty() ? name : key + "." + name, pairs, problems);
    }
    return;
  }
  if (node.IsNull() && IsSection(key)) return;            // all its options are commented out
  if (node.IsSequence() && key == "oidc.more_issuers") {  // its text is YAML
    pairs.emplace_back(key, YAML::Dump(node));
    return;
  }
  std::string text;
  if (node.IsScalar()) text = node.Scalar();
  if (node.IsSequence()) {
    const size_t before = problems.size();
    for (const auto& item : node) {
      if (!text.empty()) text += SeparatorOf(key);
      text += ItemText(item, key, problems);
    }
    if (problems.size() != before) return;
  }
  pairs.emplace_back(key, text);
}

}  // namespace jangada::server
