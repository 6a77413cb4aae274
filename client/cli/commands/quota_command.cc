// jangada quota set | delete | list
#include "client/cli/commands/quota_command.h"

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "base/printable.h"
#include "base/utf8.h"
#include "client/admin/quotas.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr const char* kQuotasShape = R"({"quotas": [
  {"user": "string|null", "client_id": "string|null",
   "produce_bytes_per_second": "integer|null", "fetch_bytes_per_second": "integer|null"}]})";

constexpr const char* kDefaultName = "<default>";  // as tables show it

QuotaCalls QuotasOf(const Context& context) { return {context.client, context.timeout_ms}; }

Error QuotaMistake(std::string why) { return {ErrorCode::kInvalidArgument, std::move(why)}; }

Result<QuotaView> EntityOf(const QuotaArguments& given) {
  if (given.default_user && !given.user.empty()) {
    return QuotaMistake("give --for-user or --default-user, not both");
  }
  if (given.default_client && !given.client_id.empty()) {
    return QuotaMistake("give --for-client or --default-client, not both");
  }
  if (!IsUtf8(given.user) || !IsUtf8(given.client_id)) {
    return QuotaMistake("the user and the client id must be UTF-8");
  }
  constexpr std::string_view kType = "User:";
  const bool has_type = given.user.starts_with(kType) && given.user != kType;
  QuotaView entity;
  if (given.default_user || !given.user.empty()) {
    entity.user = given.user.substr(has_type ? kType.size() : 0);
  }
  if (given.default_client || !given.client_id.empty()) entity.client_id = given.client_id;
  if (entity.user || entity.client_id) return entity;
  return QuotaMistake(
      "say whom the quota is for: --for-user, --for-client, --default-user or --default-client");
}

/// nullopt: the option was not given.
Result<std::optional<int64_t>> RateOf(std::string_view text, const std::string& option) {
  if (text.empty()) return std::optional<int64_t>();
  if (text.ends_with("/s")) text.remove_suffix(2);
  const std::optional<int64_t> rate = ParseBytes(text);
  if (rate.value_or(0) > 0) return rate;
  return QuotaMistake(option + " takes bytes a second above 0, such as 5MB or 512KiB; " +
                      "`jangada quota delete` removes a quota");
}

std::string QuotasJson(const std::vector<QuotaView>& quotas) {
  using Json = nlohmann::ordered_json;
  const auto or_null = [](const auto& value) { return value ? Json(*value) : Json(); };
  Json list = Json::array();
  for (const QuotaView& quota : quotas) {
    list.push_back({{"user", or_null(quota.user)},
                    {"client_id", or_null(quota.client_id)},
                    {"produce_bytes_per_second", or_null(quota.produce)},
                    {"fetch_bytes_per_second", or_null(quota.fetch)}});
  }
  return Json{{"quotas", list}}.dump(2) + "\n";
}

Status SetQuota(const Context& context, const QuotaArguments& given) {
  TRY_ASSIGN(const QuotaView change, QuotaOf(given));
  std::vector<std::string> rights;
  if (change.produce) rights.push_back("produce " + RateText(change.produce));
  if (change.fetch) rights.push_back("fetch " + RateText(change.fetch));
  TRY(QuotasOf(context).Alter(change));
  return Answer(context, QuotasJson({change}),
                WhomText(change) + " may " + Joined(rights, " and ") + " at each node");
}

Status DeleteQuota(const Context& context, const QuotaArguments& given) {
  TRY_ASSIGN(QuotaView change, EntityOf(given));
  TRY_ASSIGN(const std::vector<QuotaView> all, QuotasOf(context).List());
  // Kafka's tools store a name with "User:" in front as it is.
  const bool is_literal =
      !given.user.empty() && std::ranges::any_of(all, [&](const QuotaView& one) {
        return one.user == given.user && one.client_id == change.client_id;
      });
  if (is_literal) change.user = given.user;
  const auto found = std::ranges::find_if(all, [&change](const QuotaView& one) {
    return one.user == change.user && one.client_id == change.client_id;
  });
  QuotaView deleted = found == all.end() ? change : *found;
  if (given.only == "fetch") deleted.produce.reset();
  if (given.only == "produce") deleted.fetch.reset();
  const std::string what = (given.only.empty() ? "" : given.only + " ") + "quota of ";
  if (!deleted.produce && !deleted.fetch) {
    return Error{ErrorCode::kNotFound,
                 "there is no " + what + WhomText(change) + "; see `jangada quota list`"};
  }
  if (deleted.produce) change.produce = 0;
  if (deleted.fetch) change.fetch = 0;
  TRY(QuotasOf(context).Alter(change));
  return Answer(context, QuotasJson({deleted}), "deleted the " + what + WhomText(change));
}

Status ListQuotas(const Context& context) {
  TRY_ASSIGN(const std::vector<QuotaView> quotas, QuotasOf(context).List());
  if (context.output.json) return context.output.Print(QuotasJson(quotas));
  const auto cell = [](const std::optional<std::string>& name) {
    return name == "" ? kDefaultName : name.value_or("");
  };
  Table table({"USER", "CLIENT-ID", "PRODUCE", "FETCH"});
  for (const QuotaView& quota : quotas) {
    table.Add(
        {cell(quota.user), cell(quota.client_id), RateText(quota.produce), RateText(quota.fetch)});
  }
  return context.output.Print(table.ToString(context.output.color));
}

std::vector<Option> EntityOptions(QuotaArguments* given) {
  return {{.names = "--for-user",
           .value = "NAME",
           .target = &given->user,
           .help = "The user that it is for",
           .refuses_empty = true},
          {.names = "--default-user",
           .target = &given->default_user,
           .help = "It is for each user without a quota of its own"},
          {.names = "--for-client",
           .value = "ID",
           .target = &given->client_id,
           .help = "The client id that it is for",
           .refuses_empty = true},
          {.names = "--default-client",
           .target = &given->default_client,
           .help = "It is for each client id without a quota of its own"}};
}

Command SetQuotaRow() {
  const auto given = std::make_shared<QuotaArguments>();
  std::vector<Option> options = EntityOptions(given.get());
  options.push_back({.names = "--produce",
                     .value = "RATE",
                     .target = &given->produce,
                     .help = "Bytes a second that it may write: 5MB, 512KiB"});
  options.push_back({.names = "--fetch",
                     .value = "RATE",
                     .target = &given->fetch,
                     .help = "Bytes a second that it may read"});
  return {
      .name = "set",
      .about = "Limit how fast a user or a client id writes and reads",
      .more =
          "A quota holds at each node, for Kafka and gRPC clients together. A client over it is "
          "slowed down. Of the quotas that fit a client the most specific applies, and one by "
          "user comes before one by client id alone. A rate that is not given stays as it is.",
      .options = options,
      .examples = {{"All clients of a user together",
                    "jangada quota set --for-user alice --produce 5MB --fetch 20MB"},
                   {"Every other user", "jangada quota set --default-user --produce 1MB"}},
      .json = kQuotasShape,
      .also = {"create", "add", "alter", "update"},
      .run = [given](const Context& context) { return SetQuota(context, *given); }};
}

Command DeleteQuotaRow() {
  const auto given = std::make_shared<QuotaArguments>();
  std::vector<Option> options = EntityOptions(given.get());
  options.push_back({.names = "--only",
                     .value = "RATE",
                     .target = &given->only,
                     .help = "Keep the other rate",
                     .one_of = {"produce", "fetch"}});
  return {.name = "delete",
          .about = "Delete a quota",
          .more = "Its clients come under the next quota that fits them, if there is one.",
          .options = options,
          .examples = {{"Both rates", "jangada quota delete --for-user alice"}},
          .json = kQuotasShape,
          .also = {"rm", "remove", "unset"},
          .run = [given](const Context& context) { return DeleteQuota(context, *given); }};
}

Command ListQuotasRow() {
  return {.name = "list",
          .about = "The quotas of the cluster",
          .more =
              "In JSON, an empty name is the default. `jangada status` names the clients that are "
              "being slowed down.",
          .examples = {{"With their rates", "jangada quota list"}},
          .json = kQuotasShape,
          .also = {"ls", "describe", "show"},
          .run = ListQuotas};
}

}  // namespace

Result<QuotaView> QuotaOf(const QuotaArguments& given) {
  TRY_ASSIGN(QuotaView change, EntityOf(given));
  if (change.user == kDefaultName || change.client_id == kDefaultName) {
    return QuotaMistake("for the default, give --default-user or --default-client");
  }
  TRY_ASSIGN(change.produce, RateOf(given.produce, "--produce"));
  TRY_ASSIGN(change.fetch, RateOf(given.fetch, "--fetch"));
  if (change.produce || change.fetch) return change;
  return QuotaMistake("give --produce, --fetch or both, such as --produce 5MB");
}

std::string WhomText(const QuotaView& quota) {
  const auto part = [](const std::string& kind, const std::string& name) {
    return name.empty() ? "each " + kind : kind + " " + Printable(name);
  };
  std::vector<std::string> parts;
  if (quota.user) parts.push_back(part("user", *quota.user));
  if (quota.client_id) parts.push_back(part("client id", *quota.client_id));
  return Joined(parts, " with ");
}

std::string RateText(const std::optional<int64_t>& rate) {
  if (!rate) return "";
  for (const char* unit : {"GB", "GiB", "MB", "MiB", "kB", "KiB"}) {
    const int64_t size = ParseBytes(std::string("1") + unit).value_or(1);
    if (*rate % size == 0) return std::to_string(*rate / size) + unit + "/s";
  }
  return std::to_string(*rate) + "B/s";
}

Command QuotaCommands() {
  return {
      .name = "quota",
      .about = "Limit the bytes a second of users and client ids",
      .examples = {{"Slow a loader down", "jangada quota set --for-client loader --produce 5MB"}},
      .also = {"quotas", "limit", "throttle"},
      .commands = {SetQuotaRow(), DeleteQuotaRow(), ListQuotasRow()}};
}

}  // namespace jangada::client
