#include "client/cli/apply/yaml_fields.h"

#include <yaml-cpp/eventhandler.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "base/invalid.h"
#include "base/text.h"
#include "client/cli/parser/arguments.h"
#include "client/cli/parser/suggest.h"

namespace jangada::client::apply {
namespace {

/// No name in a cluster is longer.
constexpr size_t kMaxTextBytes = 1'024;

Error Mistake(int line, const std::string& sentence) { return AtLine(line, Invalid(sentence)); }

/// YAML::Load ignores a second document, and YAML::LoadAll never ends after a stray comma.
struct DocumentStart final : YAML::EventHandler {
  using Anchor = YAML::anchor_t;
  using Style = YAML::EmitterStyle::value;

  void OnDocumentStart(const YAML::Mark& mark) override { line = mark.line + 1; }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, Anchor) override {}
  void OnAlias(const YAML::Mark&, Anchor) override {}
  void OnScalar(const YAML::Mark&, const std::string&, Anchor, const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, Anchor, Style) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, Anchor, Style) override {}
  void OnMapEnd() override {}

  int line = 1;
};

Status ReadValue(const Field& field, const Option& option) {
  TRY_ASSIGN(std::string text, TextOf(field));
  if (IsFlag(option)) {
    bool flag = false;
    if (!YAML::convert<bool>::decode(field.value, flag)) {
      return Mistake(field.line, field.key + " must be true or false, not '" + text + "'");
    }
    text = flag ? "true" : "false";
  }
  // A certificate's subject has commas, and is one name.
  const bool is_unquoted = field.value.Tag() == "?";
  if (IsList(option) && !option.comma_separated && is_unquoted && text.find(',') < text.find('=')) {
    return Mistake(field.line, "write several names as [" + text + "], or one name in quotes");
  }
  const Status assigned = Assign(option, text);
  return assigned.ok() ? assigned : AtLine(field.line, assigned.error());
}

Status ReadOption(const Field& field, const Option& option) {
  if (!IsList(option) || !field.value.IsSequence()) return ReadValue(field, option);
  TRY_ASSIGN(const std::vector<Field> items, ItemsOf(field));
  // An ACL with an empty list of hosts would apply to every host.
  if (items.empty()) return Mistake(field.line, field.key + " is empty; fill it, or leave it out");
  for (const Field& item : items) TRY(ReadValue(item, option));
  return {};
}

}  // namespace

Error AtLine(int line, const Error& error) {
  return {error.code, "line " + std::to_string(line) + ": " + error.message};
}

Result<Field> ParseDocument(const std::string& text) {
  // The library notices a quote that is never closed only if the last line has no line end.
  const std::string cut = text.substr(0, text.find_last_not_of(" \t\n") + 1);
  try {
    std::istringstream stream(cut);
    YAML::Parser parser(stream);
    DocumentStart start;
    if (parser.HandleNextDocument(start) && parser.HandleNextDocument(start)) {
      return Mistake(start.line, "a second YAML document begins here; the file may have only one");
    }
    return Field{"the file", YAML::Load(cut)};
  } catch (const YAML::Exception& error) {
    const bool is_star = error.msg == YAML::ErrorMsg::ALIAS_NOT_FOUND;
    return Mistake(error.mark.line + 1, "this is not valid YAML (" + error.msg + "); " +
                                            (is_star ? "put '*' in quotes"
                                                     : "check the quotes, and indent with spaces"));
  }
}

Result<std::vector<Field>> FieldsOf(const Field& map) {
  std::vector<Field> fields;
  if (map.value.IsNull()) return fields;
  if (!map.value.IsMap()) {
    return Mistake(map.line, map.key + " must be a map, with lines of the form 'key: value'");
  }
  std::set<std::string> seen;
  for (const auto& pair : map.value) {
    const int line = pair.first.Mark().line + 1;
    TRY_ASSIGN(const std::string key, TextOf({"a key", pair.first, line}));
    if (key == "<<") {
      return Mistake(line, "'<<' is not supported; use an alias for a whole value");
    }
    if (!seen.insert(key).second) return Mistake(line, key + " appears twice; keep one");
    fields.push_back({key, pair.second, line});
  }
  return fields;
}

Result<std::vector<Field>> ItemsOf(const Field& list) {
  std::vector<Field> items;
  if (list.value.IsNull()) return items;
  if (!list.value.IsSequence()) {
    return Mistake(list.line, list.key + " must be a list, whose items begin with '- '");
  }
  for (const YAML::Node& item : list.value) {
    items.push_back({"an item of " + list.key, item, item.Mark().line + 1});
  }
  return items;
}

Result<std::string> TextOf(const Field& field) {
  if (field.value.IsNull()) {
    return Mistake(field.line, field.key + " has no value; give one, or leave it out");
  }
  if (!field.value.IsScalar()) {
    return Mistake(field.line, field.key + " must be a single value, not a list or a map");
  }
  const std::string& tag = field.value.Tag();
  if (tag != "?" && tag != "!" && tag != "tag:yaml.org,2002:str") {
    return Mistake(field.line, "the tag " + tag + " is not supported; write the value itself");
  }
  const std::string& text = field.value.Scalar();
  if (text.size() > kMaxTextBytes || text.find('\n') != std::string::npos) {
    return Mistake(field.line, field.key + " must be one line of at most 1,024 bytes");
  }
  // Text that is copied from a web page may have them, and a `deny` would then match nobody.
  if (tag == "?" && text.find("\u00a0") != std::string::npos) {
    return Mistake(field.line, field.key + " has a no-break space; retype it, or put it in quotes");
  }
  return text;
}

Error UnknownKey(const Field& field, const std::vector<std::string>& known) {
  return Mistake(field.line, "unknown key '" + field.key + "'" +
                                 DidYouMean(field.key, known, "; use " + Joined(known, ", ")));
}

Result<std::vector<Field>> ReadOptions(const Field& map, const std::vector<Option>& options,
                                       const std::string& nested) {
  std::vector<Field> nested_fields;
  TRY_ASSIGN(const std::vector<Field> fields, FieldsOf(map));
  for (const Field& field : fields) {
    const auto option = std::ranges::find(options, field.key, &Option::names);
    if (option != options.end()) {
      TRY(ReadOption(field, *option));
    } else if (!nested.empty() && field.key == nested) {
      TRY_ASSIGN(nested_fields, FieldsOf(field));
    } else {
      std::vector<std::string> known;
      for (const Option& one : options) known.push_back(one.names);
      if (!nested.empty()) known.push_back(nested);
      return UnknownKey(field, known);
    }
  }
  return nested_fields;
}

}  // namespace jangada::client::apply
