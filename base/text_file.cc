#include "base/text_file.h"

#include <absl/strings/str_replace.h>

#include <filesystem>
#include <fstream>

#include "base/compat/abseil_strings.h"
#include "base/invalid.h"
#include "base/printable.h"
#include "base/utf8.h"

namespace jangada {

Result<std::string> DecodeText(std::string_view bytes, const std::string& name) {
  if (!IsUtf8(bytes) || bytes.find('\0') != std::string_view::npos) {
    return Invalid(name + " is not UTF-8 text; save it as UTF-8");
  }
  if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  return absl::StrReplaceAll(ToAbseil(bytes), {{"\r\n", "\n"}, {"\r", "\n"}});
}

Result<std::string> ReadTextFile(const std::string& path, size_t max_bytes) {
  const std::string name = "'" + Printable(path) + "'";
  std::error_code ignored;
  std::ifstream file;
  if (std::filesystem::is_regular_file(path, ignored)) file.open(path);  // a pipe would block
  if (!file.is_open()) return Invalid(name + " is no file that this user may read");
  std::string bytes(max_bytes + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<size_t>(file.gcount()));
  if (bytes.size() > max_bytes) {
    return Invalid(name + " has more than " + std::to_string(max_bytes) + " bytes");
  }
  return DecodeText(bytes, name);
}

}  // namespace jangada
