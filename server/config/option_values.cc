// How each kind of option value is read and written. Pure.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/host_port.h"
#include "base/text.h"
#include "base/units.h"
#include "base/utf8.h"
#include "server/config/config_table.h"
#include "server/config/oidc_config.h"
#include "server/config/security_config.h"
#include "server/config/sizes.h"

namespace jangada::server {
namespace {

Error Wrong(std::string sentence) {
  return Error{ErrorCode::kInvalidArgument, std::move(sentence)};
}

/// A no-break space, as text from a web page has it, looks like a blank.
std::string WithPlainBlanks(std::string text) {
  constexpr std::string_view kNoBreakSpace = "\u00a0";
  for (size_t at = 0; (at = text.find(kNoBreakSpace, at)) != std::string::npos;) {
    text.replace(at, kNoBreakSpace.size(), " ");
  }
  return std::string(Trimmed(text));
}

Result<Endpoint> ReadEndpoint(std::string_view text) {
  auto address = ParseHostPort(text);
  if (!address.ok()) return Wrong(address.error().message + ".");
  return Endpoint{std::move(address->host), address->port};
}

Result<SeedNode> ReadSeedNode(std::string_view text) {
  const size_t at = text.find('@');
  const auto id = at == std::string_view::npos ? std::nullopt : ParseInteger(text.substr(0, at));
  if (!id || *id < 1 || *id > std::numeric_limits<int32_t>::max()) {
    return Wrong("'" + std::string(text) +
                 "' is not a seed node; write id@host:port with an id of 1 or more.");
  }
  TRY_ASSIGN(Endpoint peer, ReadEndpoint(text.substr(at + 1)));
  return SeedNode{NodeId(static_cast<int32_t>(*id)), std::move(peer)};
}

std::string Range(const Option& option) {
  std::string text = "must be a number";
  if (option.max == kMaxInt) {
    text += " of " + std::to_string(option.min) + " or more";
  } else {
    text += " from " + std::to_string(option.min) + " to " + std::to_string(option.max);
  }
  std::string unit = option.unit;
  if (unit == "bytes") unit += "; 64KiB, 64MiB and 64GiB are understood";
  if (IsTimeUnit(unit)) unit += "; 12h and 7d are understood";
  return text + " (" + unit + ")" +
         (option.special != nullptr ? std::string(", or ") + option.special : "");
}

// ---- one overload a kind of field ----

bool TakesOff(const Option& option) {
  return std::ranges::count(option.allowed, std::string_view("off")) > 0;
}

Status Set(const Option& option, std::string& field, const std::string& text) {
  if (text.empty() && option.required) return Wrong("must not be empty.");
  if (std::string_view(option.unit) == "path") {  // any bytes may be a file's name
    field = text;
    return {};
  }
  // The other nodes are told it, and could not read anything else.
  if (!IsUtf8(text)) return Wrong("is not written in UTF-8.");
  if (option.allowed.empty()) {
    field = WithPlainBlanks(text);
    return {};
  }
  // Tools that follow YAML 1.1 write a bare `off` back as `false`.
  const std::string_view word =
      EqualsIgnoringCase(Trimmed(text), "false") && TakesOff(option) ? "off" : Trimmed(text);
  std::string choices;
  for (const char* one : option.allowed) {
    if (EqualsIgnoringCase(word, one)) {
      field = one;
      return {};
    }
    choices += (choices.empty() ? "" : ", ") + std::string(one);
  }
  return Wrong("'" + text + "' is none of " + choices + ".");
}

Status Set(const Option& option, int64_t& field, const std::string& text) {
  const std::string_view word = Trimmed(text);
  if (option.special != nullptr && EqualsIgnoringCase(word, option.special)) {
    field = -1;
    return {};
  }
  std::optional<int64_t> value = ParseInteger(word);
  if (!value) value = ConvertTo(option.unit, word);
  if (!value || *value < option.min || *value > option.max) {
    return Wrong("'" + text + "' is not valid here: it " + Range(option) + ".");
  }
  field = *value;
  return {};
}

Status Set(const Option& option, std::optional<int64_t>& field, const std::string& text) {
  field.reset();
  if (Trimmed(text).empty()) return {};
  int64_t value = 0;
  TRY(Set(option, value, text));
  field = value;
  return {};
}

Status Set(const Option&, bool& field, const std::string& text) {
  for (const auto& [yes, no] : {std::pair{"true", "false"}, {"yes", "no"}, {"on", "off"}}) {
    const bool is_yes = EqualsIgnoringCase(Trimmed(text), yes);
    if (!is_yes && !EqualsIgnoringCase(Trimmed(text), no)) continue;
    field = is_yes;
    return {};
  }
  return Wrong("'" + text + "' is neither true nor false.");
}

Status Set(const Option&, Endpoint& field, const std::string& text) {
  TRY_ASSIGN(field, ReadEndpoint(text));
  return {};
}

Status Set(const Option&, std::optional<Endpoint>& field, const std::string& text) {
  field.reset();
  if (text.empty()) return {};
  TRY_ASSIGN(field, ReadEndpoint(text));
  return {};
}

Status Set(const Option&, std::vector<SeedNode>& field, const std::string& text) {
  std::vector<SeedNode> seed_nodes;
  std::vector<std::string_view> items = SplitIntoViews(text, ',');
  if (items.back().empty()) items.pop_back();
  for (const std::string_view item : items) {
    TRY_ASSIGN(seed_nodes.emplace_back(), ReadSeedNode(Trimmed(item)));
  }
  field = std::move(seed_nodes);
  return {};
}

/// The items that are not empty. A backslash escapes a separator, and stays, as subjects have it.
std::vector<std::string> Split(const std::string& text, std::string_view separators) {
  std::vector<std::string> items(1);
  bool escaped = false;
  for (const char c : text) {
    if (!escaped && separators.find(c) != std::string_view::npos) {
      items.emplace_back();
    } else {
      items.back() += c;
    }
    escaped = !escaped && c == '\\';
  }
  for (std::string& item : items) item = WithPlainBlanks(item);
  std::erase(items, "");
  return items;
}

Status Set(const Option& option, std::vector<std::string>& field, const std::string& text) {
  std::vector<std::string> items;
  // Subjects have commas in them, fixed words have none.
  for (const std::string& item : Split(text, option.allowed.empty() ? ";\n" : ";,\n")) {
    if (item.ends_with('\\')) return Wrong("'" + item + "' must not end in a backslash.");
    TRY(Set(option, items.emplace_back(), item));
  }
  if (items.empty() && !option.allowed.empty()) return Wrong("must not be empty.");
  field = std::move(items);
  return {};
}

/// NAME=PROTOCOL://listen/advertised. As in Kafka, the name is by default the protocol.
Result<Config::NamedListener> ReadListener(const Option& option, const std::string& text) {
  constexpr size_t kMaxNameBytes = 32;
  const size_t scheme = text.find("://");
  if (scheme == std::string::npos) {
    return Wrong("'" + text + "' is not a listener; write NAME=PROTOCOL://host:port.");
  }
  const std::string head = text.substr(0, scheme);
  const std::string addresses = text.substr(scheme + 3);
  Config::NamedListener listener;
  TRY(Set(option, listener.protocol, head.substr(head.find('=') + 1)));
  std::string& name = listener.name;
  name = UpperCase(WithPlainBlanks(head.substr(0, head.find('='))));
  if (name.empty() || name.size() > kMaxNameBytes ||
      name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != std::string::npos) {
    return Wrong("'" + name + "' is not a listener's name; use 1 to 32 letters, digits, _ and -.");
  }
  const size_t slash = addresses.find('/');
  TRY(Set(option, listener.listen, addresses.substr(0, slash)));
  if (slash != std::string::npos)
    TRY(Set(option, listener.advertised, addresses.substr(slash + 1)));
  return listener;
}

Status Set(const Option& option, std::vector<Config::NamedListener>& field,
           const std::string& text) {
  constexpr size_t kMaxListeners = 8;
  std::vector<Config::NamedListener> listeners;
  for (const std::string& item : Split(text, ",;\n")) {
    TRY_ASSIGN(Config::NamedListener listener, ReadListener(option, item));
    if (listener.name == kDefaultListenerName ||
        std::ranges::count(listeners, listener.name, &Config::NamedListener::name) > 0) {
      return Wrong("two listeners are named " + listener.name +
                   " (kafka.listen is DEFAULT); rename one.");
    }
    if (listeners.size() == kMaxListeners) return Wrong("must list at most 8 listeners.");
    listeners.push_back(std::move(listener));
  }
  field = std::move(listeners);
  return {};
}

Status Set(const Option&, std::vector<IssuerConfig>& field, const std::string& text) {
  TRY_ASSIGN(field, ReadIssuers(text));
  return {};
}

std::string Text(const Option&, const std::vector<IssuerConfig>& field) {
  return IssuersToText(field);
}
std::string Text(const Option&, const std::vector<std::string>& field) {
  return Joined(field, ";");
}
std::string Text(const Option&, const std::vector<Config::NamedListener>& field) {
  std::string text;
  for (const Config::NamedListener& listener : field) {
    if (!text.empty()) text += ',';
    text += listener.name + "=" + listener.protocol + "://" + listener.listen.ToString();
    if (listener.advertised) text += "/" + listener.advertised->ToString();
  }
  return text;
}
std::string Text(const Option&, const std::string& field) { return field; }
std::string Text(const Option& option, int64_t field) {
  if (option.special != nullptr && field == -1) return option.special;
  return std::to_string(field);
}
std::string Text(const Option& option, const std::optional<int64_t>& field) {
  return field ? Text(option, *field) : "";
}
std::string Text(const Option&, bool field) { return field ? "true" : "false"; }
std::string Text(const Option&, const Endpoint& field) { return field.ToString(); }
std::string Text(const Option&, const std::optional<Endpoint>& field) {
  return field ? field->ToString() : "";
}
std::string Text(const Option&, const std::vector<SeedNode>& field) {
  std::string text;
  for (const SeedNode& seed_node : field) {
    if (!text.empty()) text += ',';
    text += std::to_string(seed_node.node.value()) + "@" + seed_node.peer.ToString();
  }
  return text;
}

}  // namespace

Status SetFromText(const Option& option, Config& config, const std::string& text) {
  return std::visit([&](auto field) { return Set(option, field(config), text); }, option.field);
}

std::string ToText(const Option& option, const Config& config) {
  // The accessors serve both directions; reading through them changes nothing.
  return std::visit([&](auto field) { return Text(option, field(const_cast<Config&>(config))); },
                    option.field);
}

}  // namespace jangada::server
