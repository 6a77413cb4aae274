#include "client/cli/settings/security_settings.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/invalid.h"
#include "base/text.h"
#include "client/cli/settings/password.h"
#include "client/cli/settings/token_settings.h"

namespace jangada::client {
namespace {

constexpr SecuritySetting kSettings[] = {
    {"tls_dir", &SecuritySettings::tls_dir, "DIR", true,
     "A directory with ca.crt and, optionally, tls.crt and tls.key"},
    {"tls_ca", &SecuritySettings::tls_ca, "FILE", true,
     "The nodes' authority, if the system does not trust it"},
    {"tls_cert", &SecuritySettings::tls_cert, "FILE", true, "A client certificate"},
    {"tls_key", &SecuritySettings::tls_key, "FILE", true,
     "Its key, unless in the same file or in NAME.key beside it"},
    {"tls_server_name", &SecuritySettings::tls_server_name, "NAME", false,
     "The name to expect in the nodes' certificates"},
    {"user", &SecuritySettings::user, "NAME", false, "Log in as this user"},
    {"password_file", &SecuritySettings::password_file, "FILE", true,
     "The user's password, in place of a prompt"},
    {"token_file", &SecuritySettings::token_file, "FILE", true,
     "An identity provider's token, read again as it changes"},
    {"oidc_client_id", &SecuritySettings::oidc_client_id, "ID", false,
     "This client's name at the identity provider"},
    {"oidc_client_secret_file", &SecuritySettings::oidc_client_secret_file, "FILE", true,
     "Its secret, for which it gets tokens"},
    {"oidc_issuer", &SecuritySettings::oidc_issuer, "URL", false,
     "The provider, in place of the one that the node names"},
    {"oidc_token_url", &SecuritySettings::oidc_token_url, "URL", false,
     "Where the secret goes, for a provider without discovery"},
    {"oidc_scope", &SecuritySettings::oidc_scope, "SCOPES", false,
     "The scopes to ask for, separated by spaces"},
    {"oidc_audience", &SecuritySettings::oidc_audience, "NAME", false,
     "The audience to ask for, where the provider takes one"},
    {"oidc_ca", &SecuritySettings::oidc_ca, "FILE", true,
     "The provider's authority, if the system does not trust it"},
    {"tls", &SecuritySettings::tls, "MODE", false, "Use TLS, which --user and --tls-* imply"},
};

SecuritySettings WithFilesOfFolder(SecuritySettings settings) {
  if (settings.tls_dir.empty()) return settings;
  if (settings.tls_ca.empty()) settings.tls_ca = settings.tls_dir + "/ca.crt";
  const std::string certificate = settings.tls_dir + "/tls.crt";
  const bool absent = access(certificate.c_str(), F_OK) != 0 && errno == ENOENT;
  if (settings.tls_cert.empty() && !absent) settings.tls_cert = certificate;
  settings.tls_dir.clear();
  return settings;
}

/// Clears what a later source says of another identity than the chosen one.
void DropOtherIdentity(const SecuritySettings& chosen, SecuritySettings* source) {
  const auto differs = [&](std::string SecuritySettings::* field) {
    return !(chosen.*field).empty() && !(source->*field).empty() && chosen.*field != source->*field;
  };
  if (differs(&SecuritySettings::user)) source->password_file.clear();
  if (differs(&SecuritySettings::oidc_client_id)) source->oidc_client_secret_file.clear();
  if (differs(&SecuritySettings::oidc_issuer)) source->oidc_client_secret_file.clear();
  if (!chosen.oidc_issuer.empty()) source->oidc_token_url.clear();
  if (!NamesIdentity(chosen)) return;
  if (chosen.user.empty()) source->password_file.clear();
  source->user.clear();
  source->token_file.clear();
  source->oidc_client_secret_file.clear();
}

}  // namespace

std::span<const SecuritySetting> AllSecuritySettings() { return kSettings; }

std::string VariableOf(const SecuritySetting& setting) {
  return "JANGADA_" + UpperCase(setting.key);
}

std::vector<Option> OptionsOf(SecuritySettings* values) {
  std::vector<Option> options;
  for (const SecuritySetting& setting : kSettings) {
    std::string name = std::string("--") + setting.key;
    std::ranges::replace(name, '_', '-');
    options.push_back({.names = name,
                       .value = setting.value,
                       .target = &(values->*setting.field),
                       .help = setting.help,
                       .default_text = "$" + VariableOf(setting),
                       .completion = setting.is_path ? Completion::kFiles : Completion::kNothing});
    if (setting.field == &SecuritySettings::tls) options.back().one_of = {"on", "off"};
  }
  return options;
}

Result<SecuritySettings> ChooseSecurity(const SecuritySettings& options,
                                        const Connection& connection,
                                        const Environment& environment) {
  SecuritySettings variables;
  for (const SecuritySetting& setting : kSettings) {
    variables.*setting.field = environment(VariableOf(setting)).value_or("");
  }
  std::vector<SecuritySettings> sources = {options, variables, connection.security};
  if (connection.because == "--profile") std::swap(sources[1], sources[2]);
  SecuritySettings chosen;
  for (const SecuritySettings& given : sources) {
    SecuritySettings source = WithFilesOfFolder(given);
    if (!chosen.tls_cert.empty() && !source.tls_cert.empty()) source.tls_key.clear();
    DropOtherIdentity(chosen, &source);
    // A forgotten "off" must not put a password that was given later on the wire in plaintext.
    if (!chosen.tls_ca.empty() || !chosen.tls_cert.empty() || NamesIdentity(chosen)) {
      source.tls.clear();
    }
    for (const SecuritySetting& setting : kSettings) {
      if ((chosen.*setting.field).empty()) chosen.*setting.field = source.*setting.field;
    }
  }
  if (!chosen.tls.empty() && chosen.tls != "on" && chosen.tls != "off") {
    return Error{ErrorCode::kInvalidArgument,
                 "$JANGADA_TLS must be on or off, not '" + chosen.tls + "'"};
  }
  const std::array absent = {chosen.user.empty(), chosen.token_file.empty(),
                             chosen.oidc_client_secret_file.empty()};
  if (std::ranges::count(absent, false) > 1) {
    return Invalid("give only one of --user, --token-file and --oidc-client-secret-file");
  }
  return chosen;
}

SecurityOptions ToOptions(const SecuritySettings& settings) {
  return {.tls = settings.tls.empty() ? std::nullopt : std::optional(settings.tls == "on"),
          .ca_file = settings.tls_ca,
          .cert_file = settings.tls_cert,
          .key_file = settings.tls_key,
          .server_name = settings.tls_server_name,
          .user = settings.user};
}

Result<std::string> PasswordOf(const SecuritySettings& settings, bool may_prompt) {
  if (settings.user.empty()) {
    if (settings.password_file.empty()) return std::string();
    return Error{ErrorCode::kInvalidArgument,
                 "--password-file is for logging in and needs --user; a password that is to be set "
                 "goes in --new-password-file"};
  }
  if (!settings.password_file.empty() && (may_prompt || settings.password_file != "-")) {
    return ReadPasswordFile(settings.password_file);
  }
  if (may_prompt) {
    Result<std::string> typed = PromptPassword("Password of " + settings.user + ": ");
    if (typed.ok() || typed.error().code != ErrorCode::kFailedPrecondition) return typed;
  }
  return Error{ErrorCode::kInvalidArgument, "there is no terminal to ask for the password of '" +
                                                settings.user + "'; give --password-file"};
}

}  // namespace jangada::client
