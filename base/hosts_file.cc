#include "base/hosts_file.h"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <string>

#include "base/host_port.h"

namespace jangada {
namespace {

constexpr std::string_view kHostsBlanks = " \t\r";

/// Removes the first word from `text`; empty: there is none.
std::string_view TakeWord(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(kHostsBlanks), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(kHostsBlanks));
  text.remove_prefix(word.size());
  return word;
}

bool IsSameName(std::string_view a, std::string_view b) {
  return std::ranges::equal(
      a, b, [](unsigned char x, unsigned char y) { return std::tolower(x) == std::tolower(y); });
}

bool IsNumeric(std::string_view host) {
  return host.find(':') != std::string_view::npos ||
         host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

bool ListsHost(std::string_view line, std::string_view name) {
  line = line.substr(0, line.find('#'));
  TakeWord(line);  // the address
  for (std::string_view word = TakeWord(line); !word.empty(); word = TakeWord(line)) {
    if (IsSameName(word, name)) return true;
  }
  return false;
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
