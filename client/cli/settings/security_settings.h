// The command line's settings for TLS and credentials. One table names each as an option
// (--tls-ca), a variable of the environment ($JANGADA_TLS_CA) and a key of a profile (tls_ca).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "client/cli/parser/command.h"
#include "client/cli/settings/profile.h"
#include "jangada/options.h"

namespace jangada::client {

struct SecuritySetting {
  const char* key;  // in a profile
  std::string SecuritySettings::* field;
  const char* value;  // what stands for it in the help
  bool is_path;
  const char* help;
};
std::span<const SecuritySetting> AllSecuritySettings();
/// "JANGADA_TLS_CA"
std::string VariableOf(const SecuritySetting& setting);

std::vector<Option> OptionsOf(SecuritySettings* values);

/// Options come first, then a profile named by --profile, the environment, any other profile. A key
/// stays with its certificate, a password file with its user and a secret with its client. The
/// first user, token file or client secret hides the others. tls_dir is replaced by its files.
Result<SecuritySettings> ChooseSecurity(const SecuritySettings& options,
                                        const Connection& connection,
                                        const Environment& environment);

/// All but the password and the source of tokens.
SecurityOptions ToOptions(const SecuritySettings& settings);

/// From its file, else from the terminal. Empty if there is no user.
Result<std::string> PasswordOf(const SecuritySettings& settings, bool may_prompt);

}  // namespace jangada::client
