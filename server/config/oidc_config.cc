#include "server/config/oidc_config.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/http_client.h"
#include "base/invalid.h"
#include "server/config/config_table.h"
#include "server/config/flatten_yaml.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxMoreIssuers = 7;
constexpr size_t kMaxPrefixBytes = 32;
constexpr char kBearerMechanism[] = "OAUTHBEARER";
constexpr std::string_view kSection = "oidc.";
constexpr std::array<std::string_view, 9> kIssuerKeys = {
    "issuer",   "audience",  "principal_claim", "groups_claim",     "prefix",
    "keys_url", "keys_file", "ca_file",         "bearer_token_file"};
constexpr char kIssuersShape[] =
    "must be a list such as [{issuer: 'https://host', audience: jangada, prefix: 'k8s:'}].";

/// REQUIRES: `name` is among kIssuerKeys.
const Option& IssuerOption(std::string_view name) {
  const std::string key = std::string(kSection) + std::string(name);
  return *std::ranges::find(OptionTable(), key, &Option::key);
}

/// A further issuer is read by the rows of the first.
Result<IssuerConfig> ReadIssuer(const YAML::Node& item) {
  if (!item.IsMap()) return Invalid(kIssuersShape);
  std::vector<std::pair<std::string, std::string>> pairs;
  std::vector<std::string> problems;
  FlattenYaml(item, "oidc", pairs, problems);
  if (!problems.empty()) return Invalid(problems.front());
  Config scratch;
  for (const auto& [key, text] : pairs) {
    const std::string name = key.substr(kSection.size());
    if (std::ranges::count(kIssuerKeys, name) == 0) {
      return Invalid("an issuer has no option '" + name + "'; see oidc.issuer and the next eight.");
    }
    const Status set = SetFromText(IssuerOption(name), scratch, text);
    if (!set.ok()) return Invalid(name + ": " + set.error().message);
  }
  return IssuerConfig(scratch.oidc);
}

/// It ends at its only colon, so no prefix begins with another; and a subject begins with none.
bool IsPrefix(std::string_view text) {
  const size_t end =
      text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.");
  return text.size() <= kMaxPrefixBytes && end > 0 && end == text.size() - 1 && text.back() == ':';
}

/// "NAME: what is wrong."; empty: nothing is.
std::string MistakeOf(const IssuerConfig& one) {
  if (one.issuer.empty()) return "issuer: must be set.";
  if (one.audience.empty()) {
    return "audience: must be set, or a token for any other service would open this one.";
  }
  if (one.principal_claim.empty()) return "principal_claim: must not be empty.";
  if (one.prefix != kNoPrefix && (one.prefix.empty() || !IsPrefix(one.prefix))) {
    return "prefix: write up to 31 letters, digits, _, . and - and then a colon, in quotes, as in "
           "\"oidc:\"; or write none.";
  }
  if (!one.keys_file.empty()) {
    return one.keys_url.empty() ? "" : "keys_url: keys_file says this too; remove one of them.";
  }
  const bool discovers = one.keys_url.empty();
  const Status url = http::CheckUrl(discovers ? one.issuer : one.keys_url);
  return url.ok() ? "" : (discovers ? "issuer: " : "keys_url: ") + url.error().message + ".";
}

void CheckIssuers(const Config::Oidc& oidc, std::vector<std::string>& problems) {
  if (const std::string mistake = MistakeOf(oidc); !mistake.empty()) {
    problems.push_back("oidc." + mistake);
  }
  std::vector<IssuerConfig> earlier = {IssuerConfig(oidc)};
  for (const IssuerConfig& one : oidc.more_issuers) {
    std::string mistake = MistakeOf(one);
    if (std::ranges::count(earlier, one.prefix, &IssuerConfig::prefix) > 0) {
      mistake = "prefix: another issuer has '" + one.prefix + "' too; give each its own.";
    }
    if (std::ranges::count(earlier, one.issuer, &IssuerConfig::issuer) > 0) {
      mistake = "issuer: is listed twice.";
    }
    if (!mistake.empty()) {
      problems.push_back("oidc.more_issuers: item " + std::to_string(earlier.size()) + ": " +
                         mistake);
    }
    earlier.push_back(one);
  }
}

void CheckSuperGroups(const Config& config, std::vector<std::string>& problems) {
  const std::vector<IssuerConfig> issuers = IssuersOf(config);
  for (const std::string& name : config.security.super_users) {
    const auto has_it = [&name](const IssuerConfig& one) {
      return name.starts_with("Group:" + one.prefix);
    };
    if (!name.starts_with("Group:") || std::ranges::any_of(issuers, has_it)) continue;
    problems.push_back("security.super_users: no token has the group '" + name +
                       "'; write Group:" + config.oidc.prefix + "NAME.");
  }
}

void CheckConsoleOptions(const Config::Oidc& oidc, std::vector<std::string>& problems) {
  if (oidc.console_client_id.empty() &&
      !(oidc.console_client_secret_file + oidc.console_url).empty()) {
    problems.emplace_back("oidc.console_client_id: must be set with the console's secret or URL.");
  }
  if (oidc.console_url.empty()) return;
  if (const Status url = http::CheckUrl(oidc.console_url); !url.ok()) {
    problems.push_back("oidc.console_url: " + url.error().message + ".");
  }
}

/// An option that does nothing without an issuer is a mistake.
void CheckUnused(const Config& config, std::vector<std::string>& problems) {
  const Config defaults;
  for (const Option& option : OptionTable()) {
    if (std::string_view(option.key).starts_with(kSection) &&
        ToText(option, config) != ToText(option, defaults)) {
      problems.push_back(std::string("oidc.issuer: must be set, because ") + option.key + " is.");
      return;
    }
  }
  if (std::ranges::count(config.security.sasl_mechanisms, kBearerMechanism) > 0) {
    problems.emplace_back("security.sasl_mechanisms: OAUTHBEARER needs oidc.issuer.");
  }
}

}  // namespace

std::vector<IssuerConfig> IssuersOf(const Config& config) {
  if (config.oidc.issuer.empty()) return {};
  std::vector<IssuerConfig> all = config.oidc.more_issuers;
  all.insert(all.begin(), IssuerConfig(config.oidc));
  for (IssuerConfig& one : all) {
    if (one.prefix == kNoPrefix) one.prefix.clear();
  }
  return all;
}

Result<std::vector<IssuerConfig>> ReadIssuers(const std::string& text) {
  std::vector<IssuerConfig> issuers;
  try {
    const YAML::Node list = YAML::Load(text);
    if (!list.IsNull() && !list.IsSequence()) return Invalid(kIssuersShape);
    if (list.size() > kMaxMoreIssuers) return Invalid("must list at most 7 issuers.");
    for (const YAML::Node& item : list) {
      TRY_ASSIGN(IssuerConfig issuer, ReadIssuer(item));
      issuers.push_back(std::move(issuer));
    }
  } catch (const YAML::Exception&) {
    return Invalid(kIssuersShape);
  }
  return issuers;
}

std::string IssuersToText(const std::vector<IssuerConfig>& issuers) {
  if (issuers.empty()) return "";
  const Config defaults;
  YAML::Emitter out;
  out << YAML::Flow << YAML::BeginSeq;
  for (const IssuerConfig& issuer : issuers) {
    Config scratch;
    static_cast<IssuerConfig&>(scratch.oidc) = issuer;
    out << YAML::BeginMap;
    for (const std::string_view name : kIssuerKeys) {
      const std::string value = ToText(IssuerOption(name), scratch);
      if (value == ToText(IssuerOption(name), defaults)) continue;
      out << YAML::Key << std::string(name) << YAML::Value << YAML::DoubleQuoted << value;
    }
    out << YAML::EndMap;
  }
  out << YAML::EndSeq;
  return out.c_str();
}

void CheckOidc(Config& config, std::vector<std::string>& problems) {
  if (config.oidc.issuer.empty()) return CheckUnused(config, problems);
  if (!config.security.authentication) {
    problems.emplace_back("oidc.issuer: needs `security.authentication: true`.");
  }
  std::ranges::replace(config.oidc.scopes, ',', ' ');  // as a list in the file has them
  CheckIssuers(config.oidc, problems);
  CheckSuperGroups(config, problems);
  CheckConsoleOptions(config.oidc, problems);
  std::vector<std::string>& mechanisms = config.security.sasl_mechanisms;
  if (std::ranges::count(mechanisms, kBearerMechanism) == 0)
    mechanisms.emplace_back(kBearerMechanism);
}

}  // namespace jangada::server
