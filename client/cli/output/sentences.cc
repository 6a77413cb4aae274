#include "client/cli/output/sentences.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/printable.h"
#include "base/version.h"
#include "client/cli/parser/suggest.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// What looking for a better name may cost.
constexpr int64_t kSuggestTimeoutMs = 1'000;

/// The topics that were named on the command line.
std::vector<std::string> TopicsNamed(const Command& command) {
  std::vector<std::string> topics;
  for (const Option& argument : command.arguments) {
    if (argument.completion != Completion::kTopics) continue;
    if (const auto* one = std::get_if<std::string*>(&argument.target)) topics.push_back(**one);
    if (const auto* many = std::get_if<std::vector<std::string>*>(&argument.target)) {
      topics.insert(topics.end(), (*many)->begin(), (*many)->end());
    }
  }
  return topics;
}

bool SaysWhatToDo(const std::string& message) {
  for (const char* word : {"; ", ": ", "?", "--"}) {
    if (message.find(word) != std::string::npos) return true;
  }
  return false;
}

Error UnknownTopic(const Error& error, const Command& command, const Context& context) {
  const std::vector<std::string> names = TopicNames(context.client, kSuggestTimeoutMs);
  for (const std::string& topic : TopicsNamed(command)) {
    if (std::find(names.begin(), names.end(), topic) != names.end()) continue;
    return {error.code, "there is no topic '" + topic + "'" +
                            DidYouMean(topic, names, "; `jangada topic list` shows what there is")};
  }
  // A partition of it is unknown, and the sentence says so.
  if (SaysWhatToDo(error.message)) return error;
  return {error.code, Sentence(error.message) + "; `jangada partition list` shows what there is"};
}

/// Perhaps something answers there that is no gRPC server.
bool IsOtherProtocol(const std::string& message) {
  return message.find("ALPN") != std::string::npos ||
         message.find("http1.x") != std::string::npos ||
         message.find("Socket closed") != std::string::npos;
}

/// gRPC tells the story of every attempt; a person needs its end: "Connection refused".
std::string WithoutStory(const std::string& message, size_t open, size_t close) {
  if (open == std::string::npos || close == std::string::npos || close < open) return message;
  const size_t last = message.rfind(": ", close);
  if (last == std::string::npos || last < open) return message;
  const size_t end = message[close - 1] == ']' ? close - 1 : close;  // of a list of errors
  return message.substr(0, open) + " (" + message.substr(last + 2, end - last - 2) +
         message.substr(close);
}

Error Unreachable(const Error& error, const Connection& connection) {
  const size_t close = error.message.rfind(')');
  // What follows the reason is the library's advice, which ours replaces.
  const std::string told = error.message.substr(0, close == std::string::npos ? close : close + 1);
  const std::string message = WithoutStory(told, told.find(" ("), close);
  const std::vector<std::string>& bootstrap = connection.bootstrap;
  const bool was_named = std::ranges::any_of(bootstrap, [&](const std::string& address) {
    return message.find(address + " ") != std::string::npos;
  });
  if (!was_named && !IsOtherProtocol(message)) {
    return {error.code, message + "; start it, or see `jangada cluster status`"};
  }
  return {error.code,
          message +
              (IsOtherProtocol(message) ? "; is it a node's gRPC port (7092 unless "
                                          "configured otherwise), and does the node run?"
                                        : "; start it, or name others with -b") +
              "; asked: " + Joined(bootstrap, ",") + " (" + connection.because + ")"};
}

}  // namespace

std::string Sentence(std::string message) {
  const size_t story =
      std::min(message.find(" (failed to connect"), message.find(" (errors resolving"));
  message = WithoutStory(message, story, message.find(')', story));
  for (char& c : message) {
    if (c == '\n' || c == '\r') c = ' ';
  }
  while (!message.empty() && (message.back() == '.' || message.back() == ' ')) message.pop_back();
  const bool is_word = message.size() > 1 && std::islower(static_cast<unsigned char>(message[1]));
  const bool single = message.size() > 1 && message[1] == ' ';  // "A topic"
  if ((is_word || single) && !message.starts_with("User:")) {   // a principal is copied from here
    message[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(message[0])));
  }
  return Printable(message);
}

Error WithWayToNode(const Error& error, const Connection& connection) {
  const bool is_unreachable = error.code == ErrorCode::kUnavailable &&
                              error.message.find("can't be reached") != std::string::npos;
  return is_unreachable ? Unreachable(error, connection) : error;
}

Error WithNextStep(const Error& error, const Command& command, const Context& context) {
  switch (error.code) {
    case ErrorCode::kUnknownTopic: return UnknownTopic(error, command, context);
    case ErrorCode::kUnavailable: return WithWayToNode(error, context.connection);
    case ErrorCode::kTimeout:
      if (SaysWhatToDo(error.message)) return error;
      return {error.code, Sentence(error.message) +
                              "; give it longer with --timeout, or look with `jangada status`"};
    default: return error;
  }
}

std::vector<std::string> TopicNames(Client& client, int64_t timeout_ms) {
  std::vector<std::string> names;
  const auto topics = client.ListTopics(timeout_ms);
  if (!topics.ok()) return names;
  for (const TopicEntry& topic : *topics) names.push_back(topic.name);
  return names;
}

std::string VersionText() { return "jangada " + VersionAndCommit() + "\n"; }

}  // namespace jangada::client
