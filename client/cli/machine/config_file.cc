#include "client/cli/machine/config_file.h"

#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <system_error>

#include "base/text_file.h"
#include "client/cli/machine/system.h"

namespace jangada::client {
namespace {

using Options = ConfigFile::Options;

std::string AsYaml(const YAML::Node& value) {
  YAML::Emitter text;
  text << value;
  return text.c_str();
}

std::string AsScalar(const YAML::Node& value) { return value.Scalar(); }

using ToText = std::string (*)(const YAML::Node&);

void Flatten(YAML::Node node, const std::string& key, ToText to_text, Options& options) {
  if (node.IsMap()) {
    for (const auto& item : node) {
      Flatten(item.second, (key.empty() ? "" : key + ".") + item.first.Scalar(), to_text, options);
    }
  } else if (!node.IsNull()) {
    node.SetStyle(YAML::EmitterStyle::Flow);  // a list on one line
    options[key] = to_text(node);
  }
}

Result<Options> Parse(const std::string& text, ToText to_text) {
  try {
    Options options;
    for (const YAML::Node& document : YAML::LoadAll(text)) Flatten(document, "", to_text, options);
    return options;
  } catch (const YAML::Exception& error) {
    return Error{ErrorCode::kFailedPrecondition, "the configuration is no YAML: " + error.msg};
  }
}

/// Asks the jangada-server that was installed with this program.
Result<Options> EffectiveOptions(const std::filesystem::path& file) {
  const std::filesystem::path server = ServerProgram();
  const Result<std::string> printed = RunProgram({server, "--config", file, "--print-config"});
  if (printed.ok()) return Parse(*printed, AsScalar);
  return Error{printed.error().code,
               "the node's configuration cannot be used: " + printed.error().message};
}

std::string OpeningComment(const std::string& text) {
  size_t end = 0;
  while (text[end] == '#' && text.find('\n', end) != std::string::npos) {
    end = text.find('\n', end) + 1;
  }
  return text.substr(0, end);
}

}  // namespace

Result<ConfigFile> ConfigFile::Read(const std::string& path) {
  ConfigFile file;
  std::error_code error;
  file.path_ = std::filesystem::canonical(path, error);
  if (error) {
    return Error{ErrorCode::kNotFound,
                 "cannot read " + path + ": " + error.message() +
                     "; run this on the node's machine, or name its file with --config"};
  }
  TRY_ASSIGN(const std::string bytes, ReadWholeFile(file.path_));
  TRY_ASSIGN(file.effective_, EffectiveOptions(file.path_));
  TRY_ASSIGN(const std::string text, DecodeText(bytes, path));
  TRY_ASSIGN(file.written_, Parse(text, AsYaml));
  file.opening_comment_ = OpeningComment(text);
  return file;
}

Result<ConfigFile> ConfigFile::With(const Options& changes) const {
  ConfigFile next = *this;
  for (const auto& [key, value] : changes) {
    if (key == "cluster.seed_nodes") next.written_.erase("cluster.founders");  // its alias
    next.written_.erase(key);
    if (!value.empty()) next.written_[key] = AsYaml(YAML::Node(value));
  }
  const std::string draft = path_.string() + ".new";
  TRY(WriteFileLike(path_, draft, next.Text()));
  const Result<Options> effective = EffectiveOptions(draft);
  unlink(draft.c_str());
  if (!effective.ok()) return effective.error();
  next.effective_ = *effective;
  return next;
}

Status ConfigFile::Save() const {
  TRY_ASSIGN(const std::string before, ReadWholeFile(path_));
  if (before == Text()) return {};
  TRY(WriteFileLike(path_, UnusedPath(path_.string() + ".old-"), before));
  const std::string draft = path_.string() + ".new";
  TRY(WriteFileLike(path_, draft, Text()));
  return RenameDurably(draft, path_);
}

std::string ConfigFile::Text() const {
  std::string top = opening_comment_;
  std::map<std::string, std::string> sections;
  for (const auto& [key, value] : written_) {
    const size_t dot = key.find('.');
    if (dot == std::string::npos) {
      top += key + ": " + value + "\n";
    } else {
      sections[key.substr(0, dot)] += "  " + key.substr(dot + 1) + ": " + value + "\n";
    }
  }
  for (const auto& [name, lines] : sections) top += "\n" + name + ":\n" + lines;
  return top;
}

}  // namespace jangada::client
