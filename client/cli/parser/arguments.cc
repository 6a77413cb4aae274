#include "client/cli/parser/arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <limits>
#include <string_view>
#include <utility>

#include "base/invalid.h"
#include "client/cli/parser/suggest.h"
#include "client/cli/parser/values.h"
#include "client/waits.h"

namespace jangada::client {
namespace {

/// Options of kcat, rpk and Kafka's tools, each with ours for the same purpose.
constexpr auto kOptionsOfOtherTools = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"--bootstrap-server", "--bootstrap"},
     {"--broker-list", "--bootstrap"},
     {"--brokers", "--bootstrap"},
     {"--replication-factor", "--replicas"},
     {"--config", "--set"},
     {"--topic-config", "--set"},
     {"--add-config", "--set"},
     {"-c", "--set"},
     {"-c", "--count"},
     {"--max-messages", "--count"},
     {"--num", "--count"},
     {"--offset", "--from"},
     {"-G", "--group"},
     {"-K", "--key-separator"},
     {"-z", "--compression"},
     {"--compression-codec", "--compression"},
     {"--isolation-level", "--isolation"}});

std::string LongName(const Option& option) { return NamesOf(option).back(); }

Error WrongValue(const Option& option, const std::string& wanted, const std::string& text) {
  return Invalid(LongName(option) + " must be " + wanted + ", not '" + text + "'");
}

/// A number between the option's lower bound and what T can hold.
template <class T>
Status AssignInteger(const Option& option, const std::string& text, T* target) {
  const auto number = ParseInteger(Trimmed(text));
  const int64_t low = option.at_least.value_or(std::numeric_limits<T>::min());
  if (!number || *number < low || *number > std::numeric_limits<T>::max()) {
    const std::string from = option.at_least ? " from " + std::to_string(low) + " on" : "";
    return WrongValue(option, "a whole number" + from, text);
  }
  *target = static_cast<T>(*number);
  return {};
}

Status AssignTo(const Option& option, const std::string& text, bool* target) {
  if (text != "true" && text != "false") return WrongValue(option, "given without a value", text);
  *target = text == "true";
  return {};
}

Status AssignTo(const Option&, const std::string& text, std::string* target) {
  *target = text;
  return {};
}

Status AssignTo(const Option& option, const std::string& text, int32_t* target) {
  return AssignInteger(option, text, target);
}

Status AssignTo(const Option& option, const std::string& text, int64_t* target) {
  return AssignInteger(option, text, target);
}

Status AssignTo(const Option& option, const std::string& text, double* target) {
  const auto number = ParseNumber(Trimmed(text));
  if (!number || *number <= 0) return WrongValue(option, "a number above 0", text);
  *target = *number;
  return {};
}

Status AssignTo(const Option& option, const std::string& text, ByteCount* target) {
  const auto bytes = ParseBytes(Trimmed(text));
  if (!bytes || *bytes < option.at_least.value_or(0)) {
    return WrongValue(option, "a number of bytes such as 4096, 64KiB or 1MB", text);
  }
  target->value = *bytes;
  return {};
}

Status AssignTo(const Option& option, const std::string& text, Duration* target) {
  const auto ms = ParseDuration(Trimmed(text));
  if (!ms || *ms < option.at_least.value_or(0)) {
    return WrongValue(option, "a length of time such as 10s, 500ms or 2m", text);
  }
  if (*ms > kLongestWaitMs) return WrongValue(option, "at most ten years", text);
  target->ms = *ms;
  return {};
}

Status AssignTo(const Option&, const std::string& text, std::vector<std::string>* target) {
  target->push_back(text);
  return {};
}

Status AssignTo(const Option& option, const std::string& text, std::vector<int32_t>* target) {
  int32_t number = 0;
  TRY(AssignInteger(option, text, &number));
  target->push_back(number);
  return {};
}

/// What was given for one option.
struct Given {
  const Option* option;
  CLI::Option* parsed;
};

Given Declare(CLI::App* app, const Option& option) {
  if (IsFlag(option)) return {&option, app->add_flag(option.names)};
  CLI::Option* added = app->add_option(option.names, [](const CLI::results_t&) { return true; });
  added->type_size(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  const bool takes_the_rest = IsArgument(option) && IsList(option);
  added->expected(takes_the_rest ? 0 : 1,
                  takes_the_rest ? CLI::detail::expected_max_vector_size : 1);
  added->allow_extra_args(takes_the_rest);  // where not, "[a,b]" stays one word
  return {&option, added};
}

/// "--name=value" as two words: where the value is empty, CLI11 takes the next word for it.
std::vector<std::string> Split(const std::vector<Option>& options,
                               const std::vector<std::string>& words) {
  std::vector<std::string> split;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--") {
      split.insert(split.end(), words.begin() + static_cast<std::ptrdiff_t>(i), words.end());
      break;
    }
    const size_t equals = word.find('=');
    const bool joined = word.starts_with("--") && equals != std::string::npos;
    const Option* option = joined ? FindOption(options, word) : nullptr;
    if (option != nullptr && !IsFlag(*option)) {
      split.push_back(word.substr(0, equals));
      split.push_back(word.substr(equals + 1));
      continue;
    }
    split.push_back(word);
    if (TakesNextWord(options, word) && i + 1 < words.size()) split.push_back(words[++i]);
  }
  return split;
}

/// Why CLI11 could not read the words: an option that stands last, without its value.
Error Unreadable(const std::vector<Option>& options, const std::vector<std::string>& words,
                 const std::string& otherwise) {
  const Option* last = words.empty() ? nullptr : FindOption(options, words.back());
  if (last == nullptr || IsFlag(*last)) return Invalid(otherwise);
  return Invalid(LongName(*last) + " needs a value: " + Shown(*last));
}

/// The long name that is least unlike `name`; for a single letter, one that begins with it.
std::string NearestOption(const std::string& name, const std::vector<Option>& options) {
  const bool is_letter = !name.starts_with("--");
  const auto distance = [&](const Option& option) {
    return is_letter ? EditDistance(name.substr(1, 1), LongName(option).substr(2, 1))
                     : EditDistance(name, LongName(option));
  };
  const auto nearest = std::ranges::min_element(options, {}, distance);
  return nearest == options.end() || (is_letter && distance(*nearest) > 0) ? ""
                                                                           : LongName(*nearest);
}

std::string HintFor(const std::string& name, const std::vector<Option>& arguments,
                    const std::vector<Option>& options) {
  // Other tools name the topic or the group by an option.
  const std::string subject = name == "--topic" || name == "-t" ? "TOPIC"
                              : name == "--group"               ? "GROUP"
                                                                : "";
  if (std::ranges::count(arguments, subject, &Option::names) > 0) {
    return "; give " + subject + " without an option";
  }
  if (const std::string meant = OptionMeantBy(name, options); !meant.empty()) {
    return "; did you mean '" + meant + "'?";
  }
  const std::string nearest = NearestOption(name, options);
  return nearest.empty() ? "" : "; the nearest is '" + nearest + "'";
}

Error Unexpected(const std::string& path, const std::vector<Option>& arguments,
                 const std::vector<Option>& options, const std::string& word) {
  if (!word.starts_with('-') || word == "-") {
    return Invalid("'" + word + "' is one word too many for 'jangada " + path + "'");
  }
  const std::string name = word.substr(0, word.find('='));
  return Invalid("'jangada " + path + "' has no option '" + name + "'" +
                 HintFor(name, arguments, options));
}

Status Assign(const Option& option, const std::vector<std::string>& values) {
  if (values.empty()) return {};
  if (IsList(option)) {
    std::visit(
        [](auto* target) {
          if constexpr (requires { target->clear(); }) target->clear();
        },
        option.target);  // the default goes
  }
  for (const std::string& value : values) TRY(Assign(option, value));
  return {};
}

}  // namespace

std::string OptionMeantBy(const std::string& name, const std::vector<Option>& options) {
  std::vector<std::string> names;
  names.reserve(options.size());
  for (const Option& option : options) names.push_back(LongName(option));
  for (const auto& [theirs, ours] : kOptionsOfOtherTools) {
    // A letter may have its value attached, as in -K:.
    const bool is_theirs = theirs.size() == 2 ? name.starts_with(theirs) : name == theirs;
    if (is_theirs && std::ranges::count(names, ours) > 0) return std::string(ours);
  }
  const bool is_letter = name.size() == 2;  // all are as near to each other
  return is_letter ? "" : ClosestTo(name, names);
}

Status Assign(const Option& option, const std::string& text) {
  if (option.comma_separated) {
    const std::vector<std::string> parts = PartsOf(text);
    if (parts != std::vector{text}) {
      for (const std::string& part : parts) TRY(Assign(option, part));
      return {};
    }
  }
  if (option.refuses_empty && text.empty()) return Invalid(LongName(option) + " must not be empty");
  const std::vector<std::string>& words = option.one_of;
  if (!words.empty() && std::find(words.begin(), words.end(), text) == words.end()) {
    return Invalid(LongName(option) + " must be one of " + Joined(words, ", ") + ", not '" + text +
                   "'" + DidYouMean(text, words, ""));
  }
  return std::visit([&](auto* target) { return AssignTo(option, text, target); }, option.target);
}

Status ParseArguments(const std::string& path, const std::vector<Option>& arguments,
                      const std::vector<Option>& options, const std::vector<std::string>& words) {
  const bool takes_program = !arguments.empty() && arguments.back().after_dashes;
  std::vector<std::string> split = Split(options, words);
  // CLI11 must not see a program's words: it would take "[a,b]" for a list.
  if (const auto dashes = std::ranges::find(split, "--"); takes_program && dashes != split.end()) {
    const std::vector<std::string> program(dashes + 1, split.end());
    if (program.empty()) return Invalid(arguments.back().names + " is missing after '--'");
    TRY(Assign(arguments.back(), program));
    split.erase(dashes, split.end());
  }
  CLI::App app;
  app.set_help_flag();
  app.allow_extras();
  std::vector<Given> all;
  for (const Option& argument : arguments) {
    if (!argument.after_dashes) all.push_back(Declare(&app, argument));
  }
  for (const Option& option : options) all.push_back(Declare(&app, option));
  try {
    app.parse(std::vector<std::string>(split.rbegin(), split.rend()));
  } catch (const CLI::ParseError& error) {
    return Unreadable(options, split, error.what());
  }
  for (const std::string& word : app.remaining()) {
    if (takes_program && !word.starts_with('-')) {
      return Invalid("put '--' before the command to run: jangada " + path + " -- " + word);
    }
    if (word != "--") return Unexpected(path, arguments, options, word);
  }
  for (const auto& [option, parsed] : all) {
    if (parsed->results().empty() && option->required) {
      return Invalid(IsArgument(*option) ? option->names + " is missing"
                                         : "'jangada " + path + "' needs " + Shown(*option));
    }
    TRY(Assign(*option, parsed->results()));
  }
  return {};
}

}  // namespace jangada::client
