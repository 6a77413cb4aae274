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

std::vector<std::string> CommandEnvironment(const std::string& grpc, const std::string& kafka) {
  std::set<std::string> dropped = {"JANGADA_BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS",
                                   "JANGADA_PROFILE"};
  for (const SecuritySetting& setting : AllSecuritySettings()) dropped.insert(VariableOf(setting));
  std::vector<std::string> variables = {"JANGADA_BOOTSTRAP=" + grpc,
                                        "KAFKA_BOOTSTRAP_SERVERS=" + kafka};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string variable = *entry;
    if (variable == "GRPC_VERBOSITY=NONE") continue;  // RunCommandLine has set it for this process
    if (!dropped.contains(variable.substr(0, variable.find('=')))) variables.push_back(variable);
  }
  return variables;
}

}  // namespace jangada::client::dev
