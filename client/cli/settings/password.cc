#include "client/cli/settings/password.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/text_file.h"
#include "base/utf8.h"

namespace jangada::client {
namespace {

constexpr size_t kMaxPasswordBytes = 1'024;  // that nodes accept
using Buffer = std::array<char, 4 * kMaxPasswordBytes>;

Result<std::string> Checked(std::string password, const std::string& what) {
  password.erase(password.find_last_not_of('\n') + 1);
  if (password.empty() || password.size() > kMaxPasswordBytes || !IsUtf8(password) ||
      password.find('\n') != std::string::npos) {
    return Error{ErrorCode::kInvalidArgument, what + " must be one line of UTF-8, of 1 to " +
                                                  std::to_string(kMaxPasswordBytes) + " bytes"};
  }
  return password;
}

}  // namespace

Result<std::string> ReadPasswordFile(const std::string& path, const std::string& noun) {
  std::FILE* const file = path == "-" ? stdin : std::fopen(path.c_str(), "rbe");
  Buffer buffer;
  const size_t size = file == nullptr ? 0 : std::fread(buffer.data(), 1, buffer.size(), file);
  const int error = file == nullptr || std::ferror(file) != 0 ? errno : 0;
  if (file != nullptr && file != stdin) std::fclose(file);
  if (error != 0) {
    // Without the path, which may be the password itself, given by mistake.
    return Error{ErrorCode::kInvalidArgument, "the " + noun + " file cannot be read (" +
                                                  std::strerror(error) +
                                                  "); name a file that holds the " + noun};
  }
  const std::string what = "the " + noun + " in " + (path == "-" ? "standard input" : path);
  TRY_ASSIGN(const std::string text, DecodeText({buffer.data(), size}, what));
  return Checked(text, what);
}

Result<std::string> PromptPassword(const std::string& prompt) {
  // Without a terminal OpenSSL would read standard input, which may hold records.
  const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal < 0) {
    return Error{ErrorCode::kFailedPrecondition,
                 "there is no terminal to ask for the password; give it in a file"};
  }
  close(terminal);
  Buffer buffer{};
  // OpenSSL restores the echo after a signal, too.
  if (EVP_read_pw_string(buffer.data(), buffer.size() - 1, prompt.c_str(), /*verify=*/0) != 0) {
    return Error{ErrorCode::kInvalidArgument, "no password was entered"};
  }
  return Checked(buffer.data(), "a password");
}

}  // namespace jangada::client
