#include "server/config/console_password.h"

#include <algorithm>

#include "base/invalid.h"
#include "base/text_file.h"

namespace jangada::server {

Result<std::string> ReadConsolePassword(const Config::Console& console) {
  constexpr size_t kMinBytes = 12;
  constexpr size_t kMaxBytes = 1024;
  const std::string& path = console.password_file;
  if (!console.enabled || path.empty()) return std::string();
  const Result<std::string> text = ReadTextFile(path, 4 * kMaxBytes);
  if (!text.ok()) return Invalid("console.password_file: " + text.error().message + ".");
  std::string password = text->substr(0, text->find_last_not_of('\n') + 1);
  const bool can_be_typed = std::ranges::none_of(password, [](unsigned char c) { return c < ' '; });
  if (!can_be_typed || password.size() < kMinBytes || password.size() > kMaxBytes) {
    return Invalid("console.password_file: '" + path +
                   "' must hold one line of 12 to 1024 characters; `openssl rand -base64 18` "
                   "prints a good one.");
  }
  return password;
}

}  // namespace jangada::server
