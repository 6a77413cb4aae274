#include "client/cli/command_line.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "client/cli/context.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/output/json.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/arguments.h"
#include "client/cli/parser/command.h"
#include "client/cli/parser/completion.h"
#include "client/cli/parser/help.h"
#include "client/cli/parser/manual.h"
#include "client/cli/parser/suggest.h"
#include "client/cli/settings/environment.h"
#include "client/cli/settings/security_settings.h"
#include "client/cli/settings/token_settings.h"
#include "client/cli/settings/try_timeout.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kUsualCallTimeoutMs = 10'000;
/// What a completion may wait for a cluster.
constexpr int64_t kCompletionTimeoutMs = 1'000;

// ---- finding the command ----

/// What was probably meant: a word that people use for it elsewhere, or one that looks like it.
Error UnknownCommand(const Command& group, const std::string& path, const std::string& word) {
  const std::string of = path.empty() ? "jangada" : "jangada " + path;
  const std::string sentence = "there is no command '" + of + " " + word + "'";
  std::vector<std::string> names;
  for (const Command& command : group.commands) {
    if (command.is_hidden()) continue;
    names.push_back(command.name);
    if (std::find(command.also.begin(), command.also.end(), word) != command.also.end()) {
      return Invalid(sentence + "; did you mean '" + command.name + "'?");
    }
  }
  return Invalid(sentence + DidYouMean(word, names, "; `" + of + " --help` lists them"));
}

Error UnknownOption(const std::string& word, const std::vector<Option>& options) {
  const std::string meant = OptionMeantBy(word.substr(0, word.find('=')), options);
  return Invalid("there is no option '" + word + "' before a command" +
                 (meant.empty() ? "; put a command's own options behind it"
                                : "; did you mean '" + meant + "'?"));
}

// ---- running it ----

/// One run, from the words to the exit code.
class Run {
 public:
  Run(const Command& root, std::vector<std::string> words)
      : root_(root), words_(std::move(words)), global_options_(OptionsOf(&globals_)) {
    // Also for words that can't be read, errors are told in the way that was asked for.
    for (size_t i = 0; i < words_.size() && words_[i] != "--"; ++i) {
      const bool next = i + 1 < words_.size() && words_[i + 1] == "json";
      json_errors_ = json_errors_ || words_[i] == "--output=json" || words_[i] == "-ojson" ||
                     ((words_[i] == "-o" || words_[i] == "--output") && next);
    }
  }

  int ToTheEnd() {
    const auto found = FindCommand(root_, global_options_, words_);
    if (!found.ok()) return Fail(found.error(), "jangada --help");
    if (found->version) return Show(VersionText());
    const std::string help =
        (found->path.empty() ? "jangada" : "jangada " + found->path) + " --help";
    if (found->help) return Show(HelpOf(*found->command, found->path, global_options_));
    if (found->command->is_group()) {
      std::cerr << HelpOf(*found->command, found->path, global_options_);
      return kExitUsage;
    }
    if (found->command->name == "__complete") return PrintCandidates(found->rest);
    if (found->command->name == "__manual") return Show(Manual(root_, global_options_));
    std::vector<Option> options = found->command->options;
    options.insert(options.end(), global_options_.begin(), global_options_.end());
    const Status parsed =
        ParseArguments(found->path, found->command->arguments, options, found->rest);
    if (!parsed.ok()) return Fail(parsed.error(), help);
    if (found->path == "dev") WarnOfClientOptions(options, found->rest);
    return Execute(*found->command, found->path);
  }

 private:
  int Show(const std::string& text) {
    const Status printed = Output{}.Print(text);
    return printed.ok() ? kExitDone : Fail(printed.error(), "");
  }

  /// All but the source of tokens. A command that may not dial at all must not stop for a password
  /// that it was not given.
  Result<SecurityOptions> Credentials(Connection* connection, bool needed) const {
    TRY_ASSIGN(connection->security,
               ChooseSecurity(globals_.security, *connection, FromEnvironment));
    SecurityOptions options = ToOptions(connection->security);
    const Result<std::string> password = PasswordOf(connection->security, /*may_prompt=*/needed);
    if (password.ok()) options.password = *password;
    if (!password.ok() && needed) return password.error();
    return options;
  }

  Result<SecurityOptions> CredentialsFor(const Command& command, bool dials, int64_t timeout_ms,
                                         Connection* connection) const {
    const bool is_named = command.local && NamesIdentity(globals_.security);
    TRY_ASSIGN(SecurityOptions options, Credentials(connection, dials || is_named));
    if (command.anonymous) {
      options.tls = options.tls.has_value() || options.user.empty() ? options.tls : true;
      options.user = options.password = "";
    } else if (dials) {
      TRY(AddTokenSource(*connection, timeout_ms, /*may_block=*/true, &options));
      if (!globals_.security.oidc_client_id.empty() && !NamesIdentity(connection->security) &&
          !options.token_callback) {
        return Invalid(
            "--oidc-client-id needs --oidc-client-secret-file, or `jangada login` first");
      }
    } else if (command.local) {
      const Status added = AddNamedTokenSource(connection->security, is_named, &options);
      if (is_named) TRY(added);
    }
    return options;
  }

  /// `jangada dev` makes its own cluster, so no option about reaching one applies.
  void WarnOfClientOptions(const std::vector<Option>& options,
                           const std::vector<std::string>& words) const {
    for (size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
      const Option* option = FindOption(global_options_, words[i]);
      if (option != nullptr && option->names != "-o,--output") {
        std::cerr << "jangada dev: warning: " + NamesOf(*option).back() + " is ignored\n";
      }
      if (TakesNextWord(options, words[i])) ++i;
    }
  }

  int Execute(const Command& command, const std::string& path) {
    Connection connection{.bootstrap = {"127.0.0.1:7092"}};
    if (!command.local) {
      auto chosen = ChooseConnection({globals_.bootstrap, globals_.profile}, FromEnvironment);
      if (!chosen.ok()) return Fail(chosen.error(), "");
      connection = *std::move(chosen);
    }
    const bool dials = !command.local && !command.anonymous && !path.starts_with("profile");
    const bool given = globals_.timeout.ms > 0;
    const int64_t timeout_ms =
        given ? globals_.timeout.ms : connection.timeout_ms.value_or(kUsualCallTimeoutMs);
    const auto security = CredentialsFor(command, dials, timeout_ms, &connection);
    if (!security.ok()) return Fail(WithWayToNode(security.error(), connection), "");
    auto client = Client::Make({.bootstrap = connection.bootstrap,
                                .try_timeout_ms = TryTimeoutMs(timeout_ms),
                                .security = dials ? *security : SecurityOptions(),
                                .client_id = globals_.client_id});
    if (!client.ok()) return Fail(client.error(), "");
    const Context context{.client = **client,
                          .timeout_ms = timeout_ms,
                          .timeout_given = given || connection.timeout_ms.has_value(),
                          .assume_yes = globals_.yes,
                          .output = OutputFor(globals_.output == "json"),
                          .connection = connection,
                          .security = *security,
                          .client_id = globals_.client_id};
    const Status status = command.run(context);
    if (status.ok()) return command.exit_code ? command.exit_code() : kExitDone;
    return Fail(WithNextStep(status.error(), command, context), "");
  }

  /// `help`: the command that would have told; empty: it would not.
  int Fail(const Error& error, const std::string& help) const {
    int exit_code = ExitCodeOf(error.code);
    std::string code = ErrorCodeName(error.code);
    if (StopSignal::caught() != 0) {
      exit_code = kExitSignal + StopSignal::caught();
      code = "INTERRUPTED";
    }
    const std::string sentence = Sentence(error.message);
    if (json_errors_) {
      std::cerr << json::Failure(code, sentence, exit_code);
    } else {
      std::cerr << "jangada: " << sentence << "\n";
      const bool is_told = sentence.find("did you mean") != std::string::npos ||
                           sentence.find("--help") != std::string::npos;
      if (!help.empty() && !is_told) std::cerr << "Try: " << help << "\n";
    }
    return exit_code;
  }

  // ---- completion ----

  int PrintCandidates(const std::vector<std::string>& rest) {
    std::vector<std::string> words = JoinedAtColons(rest);
    if (!words.empty() && words.front() == "--") words.erase(words.begin());
    const Candidates candidates = Complete(root_, global_options_, words);
    std::string out;
    for (const std::string& word : candidates.words) out += word + "\n";
    if (candidates.dynamic == Completion::kFiles) return Show(":files\n");
    if (candidates.dynamic != Completion::kNothing) {
      ReadConnectionOptions(words);
      for (const std::string& name :
           StartingWith(NamesFor(candidates.dynamic), candidates.prefix)) {
        out += name + "\n";
      }
    }
    return Show(out);
  }

  /// -b and --profile among words that are not complete.
  void ReadConnectionOptions(const std::vector<std::string>& words) {
    for (size_t i = 0; i + 1 < words.size(); ++i) {
      const Option* option = FindOption(global_options_, words[i]);
      if (option == nullptr || IsFlag(*option)) continue;
      const bool is_cut = words[i + 1] == "=" && i + 2 < words.size();
      (void)Assign(*option, words[is_cut ? i + 2 : i + 1]);
    }
  }

  std::vector<std::string> NamesFor(Completion kind) const {
    std::vector<std::string> names;
    if (kind == Completion::kProfiles) {
      const auto profiles = ReadProfiles(ProfilesPath(FromEnvironment));
      if (!profiles.ok()) return names;
      for (const auto& [name, profile] : profiles->by_name) names.push_back(name);
      return names;
    }
    auto connection = ChooseConnection({globals_.bootstrap, globals_.profile}, FromEnvironment);
    if (!connection.ok()) return names;
    auto security = Credentials(&*connection, /*needed=*/false);
    if (!security.ok() ||
        !AddTokenSource(*connection, kCompletionTimeoutMs, /*may_block=*/false, &*security).ok()) {
      return names;
    }
    const auto client = Client::Make({.bootstrap = connection->bootstrap, .security = *security});
    if (!client.ok()) return names;
    if (kind == Completion::kTopics) return TopicNames(**client, kCompletionTimeoutMs);
    const auto cluster = (*client)->DescribeCluster(kCompletionTimeoutMs);
    if (!cluster.ok()) return names;
    for (const NodeView& node : cluster->nodes) names.push_back(std::to_string(node.id));
    return names;
  }

  const Command& root_;
  const std::vector<std::string> words_;
  GlobalOptions globals_;
  const std::vector<Option> global_options_;
  bool json_errors_ = false;
};

Command CompletionRow() {
  const auto shell = std::make_shared<std::string>();
  return {.name = "completion",
          .about = "The script that lets a shell complete commands, options, topics and nodes",
          .arguments = {{.names = "SHELL",
                         .target = shell.get(),
                         .help = "Which shell",
                         .required = true,
                         .one_of = {"bash", "zsh"}}},
          .examples = {{"For this shell", "source <(jangada completion bash)"},
                       {"For this zsh, after compinit", "source <(jangada completion zsh)"}},
          .json = R"({"shell": "string", "script": "string"})",
          .local = true,
          .run = [shell](const Context& context) {
            const std::string script = *shell == "zsh" ? ZshScript() : BashScript();
            return context.output.Print(context.output.json ? json::Completion(*shell, script)
                                                            : script);
          }};
}

}  // namespace

std::vector<Option> OptionsOf(GlobalOptions* values) {
  std::vector<Option> options = {
      {.names = "-b,--bootstrap",
       .value = "ADDRESS,...",
       .target = &values->bootstrap,
       .help = "Nodes to ask, HOST:PORT; one that answers is enough",
       .comma_separated = true,
       .default_text = "$JANGADA_BOOTSTRAP, the default profile, 127.0.0.1:7092"},
      {.names = "--profile",
       .value = "NAME",
       .target = &values->profile,
       .help = "The nodes that have this name in the profile file",
       .default_text = "$JANGADA_PROFILE",
       .completion = Completion::kProfiles},
      {.names = "--timeout",
       .value = "TIME",
       .target = &values->timeout,
       .help = "When to give up: 10, 10s, 500ms, 2m",
       .at_least = 1,
       .default_text = "10s"},
      {.names = "--client-id",
       .value = "ID",
       .target = &values->client_id,
       .help = "The name by which quotas know this client"},
      {.names = "-o,--output",
       .value = "FORM",
       .target = &values->output,
       .help = "How to print",
       .one_of = {"table", "json"}},
      {.names = "-y,--yes",
       .target = &values->yes,
       .help = "Answer yes to all questions. Without a terminal, a command that would delete or "
               "skip records permanently needs it, or exits with 5"},
      {.names = "-h,--help", .target = &values->help, .help = "What a command does and takes"}};
  for (Option& option : OptionsOf(&values->security)) options.push_back(std::move(option));
  return options;
}

Result<FoundCommand> FindCommand(const Command& root, const std::vector<Option>& global_options,
                                 const std::vector<std::string>& words) {
  FoundCommand found{.command = &root, .path = {}, .rest = {}};
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const bool own_words = !found.command->is_group();
    if (own_words && word == "--") {
      found.rest.insert(found.rest.end(), words.begin() + static_cast<std::ptrdiff_t>(i),
                        words.end());
      break;
    }
    if (word == "--help" || word == "-h" || (i == 0 && word == "help")) {
      found.help = true;
    } else if (own_words) {
      found.rest.push_back(word);
      const bool takes_next =
          TakesNextWord(found.command->options, word) || TakesNextWord(global_options, word);
      if (takes_next && i + 1 < words.size()) found.rest.push_back(words[++i]);  // also "--help"
    } else if (word == "--version" || (word == "version" && found.path.empty())) {
      found.version = true;
    } else if (word.starts_with('-')) {
      const Option* option = FindOption(global_options, word);
      if (option == nullptr) return UnknownOption(word, global_options);
      found.rest.push_back(word);
      if (TakesNextWord(global_options, word) && i + 1 < words.size()) {
        found.rest.push_back(words[++i]);
      }
    } else {
      const Command* next = FindIn(*found.command, word);
      if (next == nullptr) return UnknownCommand(*found.command, found.path, word);
      found.command = next;
      found.path += (found.path.empty() ? "" : " ") + word;
    }
  }
  return found;
}

int RunCommandLine(Command root, const std::vector<std::string>& words) {
  // gRPC would print a line for each failed handshake, beside our own sentence.
  setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);
  root.commands.push_back(CompletionRow());
  // Two that are about the table itself: Run does them.
  for (const char* name : {"__complete", "__manual"}) {
    root.commands.push_back({.name = name, .run = [](const Context&) { return Status(); }});
  }
  return Run(root, words).ToTheEnd();
}

}  // namespace jangada::client
