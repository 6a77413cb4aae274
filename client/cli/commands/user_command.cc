// jangada user create | set-password | delete | list
#include <memory>

#include "base/utf8.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/node_warnings.h"
#include "client/cli/commands/user_clean_command.h"
#include "client/cli/context.h"
#include "client/cli/output/security_json.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/cli/settings/password.h"

namespace jangada::client {
namespace {

constexpr const char* kChangedUserShape = R"({"name": "string", "principal": "string"})";

struct UserArguments {
  std::string name;
  std::string password_file;
  NewPassword password = {.password = {}, .mechanisms = {}, .iterations = 0};  // the node chooses
  bool if_not_exists = false;
};

SecurityCalls UserCallsOf(const Context& context) { return {context.client, context.timeout_ms}; }

/// Also takes the name as ACLs write it.
Result<std::string> UserName(const std::string& given) {
  constexpr std::string_view kType = "User:";
  if (!IsUtf8(given)) return Error{ErrorCode::kInvalidArgument, "a user's name must be UTF-8"};
  return given.substr(given.starts_with(kType) ? kType.size() : 0);
}

/// A space that nobody sees in the file would make a password that nobody knows.
Result<std::string> ReadNewPasswordFile(const std::string& path) {
  TRY_ASSIGN(std::string password, ReadPasswordFile(path));
  if (Trimmed(password) == password) return password;
  return Error{ErrorCode::kInvalidArgument,
               "the new password begins or ends with a space; remove it, or type the password at "
               "the prompt"};
}

Result<std::string> ReadNewPassword(const UserArguments& given) {
  if (!given.password_file.empty()) return ReadNewPasswordFile(given.password_file);
  if (!StdinIsTerminal()) return ReadNewPasswordFile("-");
  TRY_ASSIGN(std::string password, PromptPassword("New password for " + given.name + ": "));
  TRY_ASSIGN(const std::string again, PromptPassword("The same again: "));
  if (password == again) return password;
  return Error{ErrorCode::kInvalidArgument, "the two passwords differ; nothing was changed"};
}

Status CreateUser(const Context& context, UserArguments given) {
  TRY_ASSIGN(const std::string name, UserName(given.name));
  TRY_ASSIGN(given.password.password, ReadNewPassword(given));
  const Status created = UserCallsOf(context).CreateUser(name, given.password);
  if (!created.ok() && created.error().code == ErrorCode::kAlreadyExists && given.if_not_exists) {
    return Answer(context, json::ChangedUser(name), "user " + name + " exists; its password stays");
  }
  TRY(created);
  return Answer(context, json::ChangedUser(name),
                "created user " + name + "; `jangada acl allow` gives it rights");
}

Status SetPassword(const Context& context, UserArguments given) {
  TRY_ASSIGN(const std::string name, UserName(given.name));
  TRY_ASSIGN(given.password.password, ReadNewPassword(given));
  TRY(UserCallsOf(context).SetPassword(name, given.password));
  return Answer(context, json::ChangedUser(name), "changed the password of user " + name);
}

Status DeleteUser(const Context& context, const std::string& given) {
  TRY_ASSIGN(const std::string name, UserName(given));
  const std::string warnings =
      WarningsFor(context, "this is your own user",
                  [&name](const PreviewCalls& preview) { return preview.DeleteUser(name); });
  TRY(Confirm(context, warnings + "Delete user " + name + "?"));
  TRY(UserCallsOf(context).DeleteUser(name));
  return Answer(context, json::ChangedUser(name),
                "deleted user " + name + "; ACLs that name it stay until `jangada acl delete`");
}

Status ListUsers(const Context& context) {
  TRY_ASSIGN(const std::vector<UserView> users, UserCallsOf(context).ListUsers());
  if (context.output.json) return context.output.Print(json::Users(users));
  Table table({"USER", "MECHANISMS", "ITERATIONS"});
  for (const UserView& user : users) {
    std::vector<std::string> mechanisms;
    std::vector<int32_t> iterations;
    for (const auto& [mechanism, count] : user.iterations) {
      mechanisms.push_back(mechanism);
      iterations.push_back(count);
    }
    table.Add({user.name, Joined(mechanisms, ","), JoinNumbers(iterations)});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Option NameArgument(std::string* name) {
  return {.names = "NAME", .target = name, .help = "The user's name", .required = true};
}

std::vector<Option> PasswordOptions(UserArguments* given) {
  return {{.names = "--new-password-file",
           .value = "FILE",
           .target = &given->password_file,
           .help = "Holds the password as one line; - is standard input",
           .default_text = "a prompt, or standard input",
           .completion = Completion::kFiles},
          {.names = "--mechanism",
           .value = "NAME",
           .target = &given->password.mechanisms,
           .help = "Store a credential for this SCRAM mechanism only",
           .one_of = {"scram-sha-256", "scram-sha-512"},
           .comma_separated = true,
           .default_text = "both"},
          {.names = "--iterations",
           .value = "N",
           .target = &given->password.iterations,
           .help = "Rounds of hashing, 4096 to 16384",
           .at_least = 4'096,
           .default_text = "4096, or as before if the password is the same"}};
}

Command UserCreateRow() {
  const auto given = std::make_shared<UserArguments>();
  std::vector<Option> options = PasswordOptions(given.get());
  options.push_back({.names = "--if-not-exists",
                     .target = &given->if_not_exists,
                     .help = "Succeed, and change nothing, if the user exists"});
  return {.name = "create",
          .about = "Create a user with a password",
          .more =
              "The user logs in at the Kafka API by SASL PLAIN or SCRAM, and here with --user. The "
              "node hashes the password and does not keep it; use TLS to get it there unseen.",
          .arguments = {NameArgument(&given->name)},
          .options = options,
          .examples = {{"Asks for the password", "jangada user create alice"},
                       {"In a script", "jangada user create alice --new-password-file alice.txt"}},
          .json = kChangedUserShape,
          .also = {"add", "new"},
          .run = [given](const Context& context) { return CreateUser(context, *given); }};
}

Command SetPasswordRow() {
  const auto given = std::make_shared<UserArguments>();
  return {.name = "set-password",
          .about = "Give a user a new password",
          .more =
              "It replaces all of the user's credentials, and ends its tokens and its Kafka "
              "connections within seconds. Setting the same password again ends nothing.",
          .arguments = {NameArgument(&given->name)},
          .options = PasswordOptions(given.get()),
          .examples = {{"Asks for the password", "jangada user set-password alice"}},
          .json = kChangedUserShape,
          .also = {"passwd", "password", "update", "alter"},
          .run = [given](const Context& context) { return SetPassword(context, *given); }};
}

Command UserDeleteRow() {
  const auto name = std::make_shared<std::string>();
  return {.name = "delete",
          .about = "Delete a user",
          .more =
              "Its tokens and its Kafka connections end within seconds. Its ACLs stay until "
              "`jangada acl delete NAME`.",
          .arguments = {NameArgument(name.get())},
          .examples = {{"Without a question", "jangada user delete alice --yes"}},
          .json = kChangedUserShape,
          .also = {"rm", "remove"},
          .run = [name](const Context& context) { return DeleteUser(context, *name); }};
}

Command UserListRow() {
  return {.name = "list",
          .about = "The users that have a password",
          .examples = {{"With their mechanisms", "jangada user list"}},
          .json = R"({"users": [
  {"name": "string", "credentials": [{"mechanism": "string", "iterations": "integer"}]}]})",
          .also = {"ls", "describe", "show"},
          .run = ListUsers};
}

}  // namespace

Command UserCommands() {
  return {.name = "user",
          .about = "Manage the users that log in with a password",
          .examples = {{"A new user", "jangada user create alice"}},
          .also = {"users"},
          .commands = {UserCreateRow(), SetPasswordRow(), UserDeleteRow(), UserListRow(),
                       UserCleanRow()}};
}

}  // namespace jangada::client
