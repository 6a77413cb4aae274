// The programs in the tarball's bin/. A program names its dynamic loader by an absolute path, which
// would tie it to one folder or to the machine's C library. This launcher is linked statically,
// finds the unpacked folder, and becomes the real program by way of the loader in it. The process
// id, the environment and the exit code are the program's. scripts/lib/tarball.py describes the
// folder.
#include <sys/auxv.h>
#include <unistd.h>

#include <climits>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

namespace {

constexpr int kCannotRun = 127;  // as a shell says it

/// The path of this file without symbolic links, or nothing.
std::string OwnPath() {
  char path[PATH_MAX];
  // The second serves where /proc is not mounted.
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  for (const char* name : {"/proc/self/exe", reinterpret_cast<const char*>(getauxval(AT_EXECFN))}) {
    if (realpath(name, path) != nullptr) return path;
  }
  return "";
}

}  // namespace

int main(int argc, char** argv) {
  const std::string own = OwnPath();
  if (own.empty()) {
    std::perror(JANGADA_PROGRAM ": cannot find its own file");
    return kCannotRun;
  }
  const std::string libexec = own.substr(0, own.rfind('/')) + "/../libexec/";
  const std::string loader = libexec + "loader/" JANGADA_PROGRAM;
  const std::string program = libexec + JANGADA_PROGRAM;

  // The loader expands $ORIGIN after it has split the path, so the folder's name may hold a colon.
  std::vector<const char*> words = {JANGADA_PROGRAM, "--inhibit-cache", "--library-path",
                                    "$ORIGIN/../lib", program.c_str()};
  for (int i = 1; i < argc; ++i) words.push_back(argv[i]);
  words.push_back(nullptr);
  execv(loader.c_str(), const_cast<char* const*>(words.data()));
  std::perror(
      JANGADA_PROGRAM
      ": it runs only inside the whole unpacked folder, so link to it instead of copying it; "
      "cannot run ../libexec/loader/" JANGADA_PROGRAM);
  return kCannotRun;
}
