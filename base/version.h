// Version: which release of Jangada this program was built from. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace jangada {

/// "MAJOR.MINOR.PATCH", as the build names the project.
std::string_view Version();

/// "1a2b3c4"; with "-dirty" if the checkout had changes, and "unknown" outside of one. It is in the
/// library jangada_commit.
std::string_view Commit();

/// "0.2.0 (1a2b3c4)", for --version.
inline std::string VersionAndCommit() {
  return std::string(Version()) + " (" + std::string(Commit()) + ")";
}

}  // namespace jangada
