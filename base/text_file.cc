#include "base/text_file.h"

#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "base/saved_text.h"

namespace jangada {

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
  std::optional<std::string> text = SavedText(bytes);
  if (!text) return Invalid(name + " holds no text");
  return *std::move(text);
}

}  // namespace jangada
