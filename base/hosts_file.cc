#include "base/hosts_file.h"

#include <algorithm>
#include <fstream>
#include <string>

#include "base/host_port.h"
#include "base/text.h"

namespace jangada {
namespace {

bool IsNumeric(std::string_view host) {
  return host.find(':') != std::string_view::npos ||
         host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

bool ListsHost(std::string_view line, std::string_view name) {
  const std::vector<std::string_view> words = SplitIntoWords(line.substr(0, line.find('#')));
  const auto is_name = [name](std::string_view word) { return EqualsIgnoringCase(word, name); };
  return !words.empty() &&
         std::any_of(words.begin() + 1, words.end(), is_name);  // after the address
}

int LookupTimeoutMs(std::string_view address) {
  const Result<HostPort> parsed = ParseHostPort(address);
  if (!parsed.ok() || IsNumeric(parsed->host)) return kUsualLookupMs;
  std::ifstream file("/etc/hosts");
  for (std::string line; std::getline(file, line);) {
    if (ListsHost(line, parsed->host)) return kListedHostLookupMs;
  }
  return kUsualLookupMs;
}

}  // namespace jangada
