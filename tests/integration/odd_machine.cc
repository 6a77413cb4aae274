// A library to preload, which makes the machine answer as the variable ODD_MACHINE says:
//
//   raidz     ZFS on RAID-Z: fallocate reserves nothing, and a file has fewer blocks than bytes
//   elastic   a file system of 2^63 bytes, nearly all of them free
//   no-ipv6   a kernel without IPv6
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace {

bool Is(const char* oddity) {
  const char* const chosen = std::getenv("ODD_MACHINE");
  return chosen != nullptr && std::strcmp(chosen, oddity) == 0;
}

template <class Function>
Function* Real(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

// NOLINTBEGIN(readability-*): the names are the C library's
extern "C" int stat(const char* path, struct stat* file) noexcept {
  const int result = fstatat(AT_FDCWD, path, file, 0);
  if (result == 0 && Is("raidz")) file->st_blocks = file->st_blocks * 976 / 1000;
  return result;
}

extern "C" int fallocate(int fd, int mode, off_t offset, off_t length) {
  if (!Is("raidz") || (mode & FALLOC_FL_PUNCH_HOLE) != 0) {
    return Real<int(int, int, off_t, off_t)>("fallocate")(fd, mode, offset, length);
  }
  struct stat file{};
  if (mode != 0 || fstat(fd, &file) != 0 || file.st_size >= offset + length) return 0;
  return ftruncate(fd, offset + length);
}

extern "C" int statvfs(const char* path, struct statvfs* disk) noexcept {
  const int result = Real<int(const char*, struct statvfs*)>("statvfs")(path, disk);
  if (result != 0 || !Is("elastic")) return result;
  disk->f_frsize = 1 << 20;
  disk->f_blocks = fsblkcnt_t{1} << 43;
  disk->f_bavail = disk->f_bfree = disk->f_blocks - 1;
  disk->f_files = 0;
  return 0;
}

extern "C" int socket(int family, int type, int protocol) noexcept {
  if (family == AF_INET6 && Is("no-ipv6")) {
    errno = EAFNOSUPPORT;
    return -1;
  }
  return Real<int(int, int, int)>("socket")(family, type, protocol);
}
// NOLINTEND(readability-*)
