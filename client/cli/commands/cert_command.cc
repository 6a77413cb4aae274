#include "client/cli/commands/cert_command.h"

#include <algorithm>
#include <cctype>
#include <ctime>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>

#include "client/cli/cert/folder.h"
#include "client/cli/context.h"
#include "client/cli/machine/system.h"
#include "client/cli/output/table.h"

namespace jangada::client {
namespace {

using cert::Folder;
using cert::Holder;
using cert::Identity;
using Names = std::vector<std::string>;

constexpr size_t kMaxNameBytes = 64;  // of a common name: RFC 5280, appendix A
constexpr char kJson[] =
    R"({"certificates": [{"file": "string", "subject": "string", "expires": "string", )"
    R"("days_left": "integer", "hosts": ["string"]}]})";

struct Values {
  std::string dir;
  Names nodes;
  Names clients;
  Names holders;
  int32_t days = 730;
};

Error Invalid(std::string sentence) { return {ErrorCode::kInvalidArgument, std::move(sentence)}; }

/// A name becomes a folder's, and must not need escapes in a subject.
Status CheckName(const std::string& name) {
  const bool is_plain = std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-' || c == '@';
  });
  if (is_plain && !name.empty() && name.size() <= kMaxNameBytes) return {};
  return Invalid("'" + name +
                 "' cannot name a certificate; use 1 to 64 letters, digits and . _ - @");
}

/// [NAME=]HOST[,HOST...]
Result<Holder> ParseNode(const std::string& text) {
  const size_t equals = text.find('=');
  Holder node{.name = "", .unit = cert::kNodeUnit};
  std::istringstream hosts(text.substr(equals + 1) + ",localhost,127.0.0.1,::1");
  for (std::string host; std::getline(hosts >> std::ws, host, ',');) {
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    if (!cert::IsHost(host) || IsWildcardHost(host)) {
      return Invalid(
          "--node: '" + host +
          "' is not a host; give the name or IP address that clients connect to, without a port");
    }
    if (std::ranges::count(node.hosts, host) == 0) node.hosts.push_back(host);
  }
  if (equals == std::string::npos) {
    node.name = ("node-" + node.hosts.front()).substr(0, kMaxNameBytes);
    std::ranges::replace_if(node.name, [](char c) { return c == ':' || c == '*'; }, '_');
  } else {
    node.name = "node-" + text.substr(0, equals);
  }
  return node;
}

/// What is to be made, by subfolder.
Result<std::map<std::string, Holder>> Plan(const Values& values, const Folder& folder) {
  std::map<std::string, Holder> plan;
  const auto add = [&](const std::string& subfolder, const Holder& holder) -> Status {
    TRY(CheckName(holder.name));
    if (!plan.emplace(subfolder, holder).second)
      return Invalid(subfolder + " is named twice; give each its own name");
    if (!folder.Has(subfolder)) return {};
    return Error{
        ErrorCode::kAlreadyExists,
        values.dir + "/" + subfolder +
            " exists; extend it with `jangada cert renew`, or move it away to get a new key"};
  };
  // The administrator's folder may have been moved away on purpose, so only a bare command makes it
  // again.
  const bool is_bare = values.nodes.empty() && values.clients.empty();
  if (is_bare || !folder.HasAuthority())
    TRY(add("admin", {.name = cert::kAdminName, .unit = cert::kAdminUnit}));
  for (const std::string& text : values.nodes) {
    TRY_ASSIGN(const Holder node, ParseNode(text));
    TRY(add(node.name, node));
  }
  for (const std::string& name : values.clients) TRY(add("client-" + name, {.name = name}));
  return plan;
}

Status Show(const Context& context, const std::string& dir, const Names& files,
            const std::string& advice) {
  using Json = nlohmann::ordered_json;
  Table table({"FILE", "SUBJECT", "EXPIRES", "DAYS-LEFT", "HOSTS"});
  Json rows = Json::array();
  for (const std::string& file : files) {
    TRY_ASSIGN(const x509::Certificates certificates, Folder(dir).ReadCertificates(file));
    for (const x509::Certificate& certificate : certificates) {
      const std::string path = std::filesystem::path(dir) / file;
      const std::string subject = x509::Subject(certificate.get());
      const int64_t end = x509::NotAfter(certificate.get());
      const std::string date = x509::FormatTime(end).substr(0, sizeof "2000-01-01" - 1);
      const int64_t days = end / x509::kDaySeconds - std::time(nullptr) / x509::kDaySeconds;
      const Names hosts = cert::HostsOf(certificate);
      std::string listed;
      for (const std::string& host : hosts) listed += (listed.empty() ? "" : ",") + host;
      table.Add({path, subject, date, days, listed});
      rows.push_back({{"file", path},
                      {"subject", subject},
                      {"expires", date},
                      {"days_left", days},
                      {"hosts", hosts}});
    }
  }
  if (!context.output.json)
    return context.output.Print(table.ToString(context.output.color) + advice);
  return context.output.Print(
      Json{{"certificates", rows}}.dump(2, ' ', false, Json::error_handler_t::replace) + "\n");
}

Status Create(const Context& context, const Values& values) {
  const Folder folder(values.dir);
  TRY_ASSIGN(const auto plan, Plan(values, folder));
  Names files;
  std::string advice;
  if (!folder.HasAuthority()) {
    TRY_ASSIGN(const Identity made, cert::MakeAuthority());
    TRY(folder.AddAuthority(made));
    files.emplace_back("ca.crt");
    advice +=
        "\nKeep ca.key and the directory admin secret: each gives full access to the cluster.\n";
  }
  TRY_ASSIGN(const Identity authority, folder.ReadAuthority());
  for (const auto& [subfolder, holder] : plan) {
    TRY_ASSIGN(const Identity identity, cert::Issue(authority, holder, values.days));
    TRY(folder.Add(subfolder, identity));
    files.push_back(subfolder + "/tls.crt");
  }
  if (!values.nodes.empty()) {
    advice +=
        "\nCopy each node's directory to its machine, owned by the node's user, and configure:\n"
        "  tls.dir: /etc/jangada/tls\n  security.authentication: true\n  security.acls: true\n";
  }
  return Show(context, values.dir, files, advice);
}

Status Renew(const Context& context, const Values& values) {
  const Folder folder(values.dir);
  TRY_ASSIGN(const Identity authority, folder.ReadAuthority());
  TRY_ASSIGN(const Names all, folder.Holders());
  std::map<std::string, Identity> renewed;
  for (const std::string& holder : values.holders.empty() ? all : values.holders) {
    if (std::ranges::count(all, holder) == 0) {
      return Error{ErrorCode::kNotFound,
                   values.dir + " has no directory '" + holder +
                       "' with a certificate; `jangada cert list` shows them"};
    }
    Identity& identity = renewed[holder];
    TRY_ASSIGN(identity, folder.Read(holder));
    TRY_ASSIGN(identity.certificate, cert::Renew(authority, identity.certificate, values.days));
  }
  Names files;
  for (const auto& [holder, identity] : renewed) {
    TRY(folder.ReplaceCertificate(holder, identity));
    files.push_back(holder + "/tls.crt");
  }
  return Show(context, values.dir, files,
              "\nCopy each tls.crt over the old one; nodes use it without a restart.\n");
}

Status List(const Context& context, const Values& values) {
  const Folder folder(values.dir);
  TRY_ASSIGN(const Names holders, folder.Holders());
  Names files = {"ca.crt"};
  if (folder.Has("tls.crt")) files.emplace_back("tls.crt");
  for (const std::string& holder : holders) files.push_back(holder + "/tls.crt");
  return Show(context, values.dir, files, "");
}

/// Adds what the three commands share.
Command Row(Command row, const std::shared_ptr<Values>& values,
            Status (*run)(const Context&, const Values&)) {
  row.arguments.insert(row.arguments.begin(), {.names = "DIR",
                                               .target = &values->dir,
                                               .help = "The directory of the certificates",
                                               .required = true,
                                               .completion = Completion::kFiles});
  row.json = kJson;
  row.local = true;
  row.run = [values, run](const Context& context) { return run(context, *values); };
  return row;
}

}  // namespace

Command CertCommands() {
  const auto values = std::make_shared<Values>();
  const Option days{.names = "--days",
                    .value = "N",
                    .target = &values->days,
                    .help = "How long the certificates are valid; never longer than the authority",
                    .at_least = 1};
  const Command create{
      .name = "create",
      .about = "Make certificates for nodes and clients, and at first an authority",
      .more =
          "The first run makes an authority for ten years and an administrator's certificate; "
          "later runs add to them and overwrite nothing. Each node and client gets a directory "
          "with "
          "ca.crt, tls.crt, tls.key and, for Java, keystore.pem.",
      .options =
          {{.names = "--node",
            .value = "[NAME=]HOST,...",
            .target = &values->nodes,
            .help = "One node, with all names and addresses that clients use; repeat it for each"},
           {.names = "--client",
            .value = "NAME",
            .target = &values->clients,
            .help = "A client, which ACLs know as User:CN=NAME",
            .comma_separated = true},
           days},
      .examples = {{"For three machines",
                    "jangada cert create certs --node 10.0.0.1 --node 10.0.0.2 --node 10.0.0.3"},
                   {"Later, for an application", "jangada cert create certs --client billing"}},
      .also = {"generate", "issue", "add"}};
  const Command renew{.name = "renew",
                      .about = "Extend certificates; their keys and names stay",
                      .arguments = {{.names = "FOLDER",
                                     .target = &values->holders,
                                     .help = "Directories in DIR, such as admin; by default all"}},
                      .options = {days},
                      .examples = {{"For two more years", "jangada cert renew certs"}}};
  const Command list{.name = "list",
                     .about = "Show a directory's certificates and when they expire",
                     .examples = {{"All that an authority has made", "jangada cert list certs"}}};
  return {.name = "cert",
          .about = "Make and renew a cluster's TLS certificates",
          .also = {"certificate", "tls", "ssl"},
          .commands = {Row(create, values, Create), Row(renew, values, Renew),
                       Row(list, values, List)}};
}

}  // namespace jangada::client
