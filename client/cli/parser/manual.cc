#include "client/cli/parser/manual.h"

#include <set>

#include "client/cli/output/exit_code.h"
#include "client/cli/parser/help.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// In a cell of a table.
std::string Cell(std::string text) {
  for (size_t at = 0; (at = text.find('|', at)) != std::string::npos; at += 2) {
    text.insert(at, "\\");
  }
  return text;
}

std::string Row(const Option& option) {
  std::string text = option.help;
  if (!option.one_of.empty()) text += ": " + Joined(option.one_of, ", ");
  const std::string otherwise = DefaultOf(option);
  if (!otherwise.empty()) text += " (default: " + otherwise + ")";
  if (option.required && !IsArgument(option)) text += "; required";
  return "| `" + Cell(Shown(option)) + "` | " + Cell(text) + " |\n";
}

/// The rows that the commands of one group have shown so far.
using ShownRows = std::set<std::string>;

/// An option whose row was shown is only named. Such an argument is named by the usage.
std::string OptionTable(const std::vector<Option>& options, ShownRows& shown) {
  std::string rows;
  std::vector<std::string> repeated;
  for (const Option& option : options) {
    const std::string row = Row(option);
    if (shown.insert(row).second) {
      rows += row;
    } else if (!IsArgument(option)) {
      repeated.push_back("`" + Shown(option) + "`");
    }
  }
  std::string out = rows.empty() ? "" : "\n| word | meaning |\n| --- | --- |\n" + rows;
  if (!repeated.empty()) out += "\nAs above: " + Joined(repeated, ", ") + ".\n";
  return out;
}

std::string Section(const Command& command, const std::string& path, ShownRows& shown) {
  std::string out = "jangada " + path + "\n\n`" + UsageOf(command, path) + "`\n\n";
  out += Wrapped(command.about + (command.more.empty() ? "." : ". " + command.more), 0, 120) + "\n";
  std::vector<Option> words = command.arguments;
  words.insert(words.end(), command.options.begin(), command.options.end());
  out += OptionTable(words, shown);
  if (!command.json.empty()) out += "\nWith `-o json`:\n\n```\n" + command.json + "\n```\n";
  return out;
}

std::string Sections(const Command& root) {
  std::string out;
  for (const Command& first : root.commands) {
    if (first.is_hidden()) continue;
    ShownRows shown;
    out += "\n## ";
    out += first.is_group() ? "jangada " + first.name + "\n" : Section(first, first.name, shown);
    for (const Command& second : first.commands) {
      if (second.is_hidden()) continue;
      out += "\n### " + Section(second, first.name + " " + second.name, shown);
    }
  }
  return out;
}

constexpr const char* kOpening = R"(# The command line

This page is generated from the program (`jangada __manual`); `jangada COMMAND --help` says the same, and adds examples. Options may stand before or
after the command.
)";

constexpr const char* kConnection = R"(
## Which cluster is asked

Any node serves any request; the others are learnt from the one that answers. The first of these that is given counts:

1. `-b HOST:PORT[,HOST:PORT...]`
2. `--profile NAME`: a name from the profile file
3. `$JANGADA_BOOTSTRAP`: as `-b`
4. `$JANGADA_PROFILE`: as `--profile`
5. `default` in the profile file
6. `127.0.0.1:7092`

`--timeout` comes before a profile's `timeout`. The profile file is `~/.config/jangada/profile.yaml`; `$XDG_CONFIG_HOME` moves the directory,
`$JANGADA_PROFILES` names another file. Without a file of your own, `/etc/jangada/profile.yaml` is read if it exists.
`jangada profile show` shows what would be asked, and why.

```yaml
default: local
profiles:
  local:
    bootstrap: [127.0.0.1:7092, 127.0.0.1:7093, 127.0.0.1:7094]
  production:
    bootstrap: [log1.example.com:7092, log2.example.com:7092]
    timeout: 30s
    tls_ca: production/ca.crt
    user: alice
    password_file: ~/secrets/jangada
```

A mistake in the file is reported with its line, and ends every command that needs the file with exit code 2.

Each setting of TLS and credentials is an option (`--tls-ca`), a variable (`$JANGADA_TLS_CA`) and a key of a profile (`tls_ca`). Options come
first, then a profile named by `--profile`, the variables, any other profile. With `-b` or `$JANGADA_BOOTSTRAP` no profile is read, so its
credentials go to no other cluster. Paths in a profile start at the file's directory. A password comes from a file (`-`: stdin) or from a
prompt. A user takes precedence over a client certificate; `jangada whoami` shows the result.

## Tokens of an identity provider

| for | give | the token |
| --- | --- | --- |
| a person | `jangada login`, once | is refreshed by each command that needs it, until the provider ends the session |
| a service | `--oidc-client-id` and `--oidc-client-secret-file` (`-`: stdin) | comes from the provider that the node names, or from `--oidc-issuer` |
| a pod, or another tool's token | `--token-file` | is read again each second |

The first user, token file or client secret in the order above counts. Without any of them the session counts, unless a client certificate
is given that was not given at the login. A token implies TLS, except where all nodes are named by loopback addresses; it never goes
elsewhere in plaintext. A client secret without a client id belongs to the session, which needs it for each refresh; keep it in the profile.

A session is a file of mode 0600 in `~/.local/state/jangada/sessions` (`$XDG_STATE_HOME` moves it). It is used only for the addresses that
were named at the login, or some of them, and only with the same authorities and server name. `node join` and `node listen` use no session.
)";

constexpr const char* kOutput = R"(
## What is printed

What was asked for goes to stdout: tables for people, or with `-o json` one JSON document (`consume` and `produce --print-offsets`: one a
line). Colours are used only on a terminal, and not if `NO_COLOR` is set. What takes long shows a line of progress on stderr if that is a
terminal. Fields of JSON are only ever added; columns of tables may change.

Errors go to stderr, as one sentence with the next step in it, or with `-o json` as one line:

```
{"error": {"code": "string", "message": "string", "exit_code": "integer"}}
```

`code` is the API's name for it ([grpc.md](../develop/clients/grpc.md)), or `INTERRUPTED`. In the shapes below the type stands in place of a value, one
element in place of a list's, `*` for any key, and a key that may be missing ends in `?`.
)";

constexpr const char* kCompletion = R"(
## Completion

```sh
source <(jangada completion bash)   # for this shell
jangada completion bash >~/.local/share/bash-completion/completions/jangada   # permanently
source <(jangada completion zsh)    # in ~/.zshrc, after compinit
```

It completes commands, options, their words, and names of topics, nodes and profiles; for topics and nodes it asks the cluster, for at most a
second.
)";

std::string ExitCodeTable() {
  std::string out = "\n## Exit codes\n\n| code | | |\n| --- | --- | --- |\n";
  for (const ExitCodeRow& row : ExitCodes()) {
    out += "| " + row.code + " | " + row.name + " | " + Cell(row.meaning) + " |\n";
  }
  return out;
}

/// A line for each first word, with links to its commands.
std::string Contents(const Command& root) {
  std::string out = "\n";
  for (const Command& first : root.commands) {
    if (first.is_hidden()) continue;
    const std::string anchor = "#jangada-" + first.name;
    out += "- [**" + first.name + "**](" + anchor + ")";
    for (const Command& second : first.commands) {
      if (!second.is_hidden())
        out += " · [" + second.name + "](" + anchor + "-" + second.name + ")";
    }
    out += "\n";
  }
  return out;
}

}  // namespace

std::string Manual(const Command& root, const std::vector<Option>& global_options) {
  ShownRows shown;
  return kOpening + Contents(root) + kConnection + "\n## Options of every command\n" +
         OptionTable(global_options, shown) + kOutput + ExitCodeTable() + kCompletion +
         Sections(root);
}

}  // namespace jangada::client
