#include "server/config/console_password.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/saved_text.h"
#include "base/utf8.h"

namespace jangada::server {

Result<std::string> ReadConsolePassword(const Config::Console& console) {
  constexpr size_t kMinBytes = 12;
  constexpr size_t kMaxBytes = 1024;
  const std::string& path = console.password_file;
  if (!console.enabled || path.empty()) return std::string();
  const auto wrong = [&path](const char* what) {
    return Error{ErrorCode::kInvalidArgument, "console.password_file: '" + path + "' " + what};
  };
  std::error_code ignored;
  std::ifstream file;
  if (std::filesystem::is_regular_file(path, ignored)) file.open(path);  // a pipe would block
  if (!file.is_open()) return wrong("cannot be read; name a file that the node's user may read.");

  std::string password(4 * kMaxBytes, '\0');
  file.read(password.data(), static_cast<std::streamsize>(password.size()));
  password.resize(static_cast<size_t>(file.gcount()));
  password = SavedText(password).value_or("");
  password.erase(password.find_last_not_of("\r\n") + 1);
  const bool can_be_typed =
      IsUtf8(password) && std::ranges::none_of(password, [](unsigned char c) { return c < ' '; });
  if (!can_be_typed || password.size() < kMinBytes || password.size() > kMaxBytes) {
    return wrong(
        "must hold one line of 12 to 1024 characters; `openssl rand -base64 18` prints a good "
        "one.");
  }
  return password;
}

}  // namespace jangada::server
