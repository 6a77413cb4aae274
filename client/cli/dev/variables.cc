#include "client/cli/dev/variables.h"

#include <unistd.h>

#include <set>

#include "client/cli/settings/environment.h"
#include "client/cli/settings/security_settings.h"

namespace jangada::client::dev {

std::vector<std::string> NodeEnvironment() {
  std::vector<std::string> variables;
  for (const char* name :
       {"LD_LIBRARY_PATH", "TZ", "ASAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"}) {
    if (const auto value = FromEnvironment(name)) variables.push_back(name + ("=" + *value));
  }
  return variables;
}

std::vector<std::string> CommandEnvironment(const std::map<std::string, std::string>& added) {
  std::set<std::string> dropped = {"JANGADA_PROFILE"};
  for (const SecuritySetting& setting : AllSecuritySettings()) dropped.insert(VariableOf(setting));
  std::vector<std::string> variables;
  for (const auto& [name, value] : added) {
    dropped.insert(name);
    variables.push_back(name + "=" + value);
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string variable = *entry;
    if (variable == "GRPC_VERBOSITY=NONE") continue;  // RunCommandLine has set it for this process
    if (!dropped.contains(variable.substr(0, variable.find('=')))) variables.push_back(variable);
  }
  return variables;
}

std::vector<std::string> IgnoredVariables() {
  std::vector<std::string> names;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string variable = *entry;
    if (variable.starts_with("JANGADA_SET_"))
      names.push_back(variable.substr(0, variable.find('=')));
  }
  return names;
}

}  // namespace jangada::client::dev
