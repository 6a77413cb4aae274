#!/usr/bin/env bash
# Cross-builds both programs for arm64 on an x86-64 Debian, and tests them under qemu.
#
#   scripts/arm64.sh [build] [test]
#
#   build   unpacks Debian's arm64 libraries into build/arm64/sysroot, which installs none of them on this machine, and
#           builds into build/arm64/bin, with little optimisation
#   test    runs the tests of CRC32C and the demo under qemu, then mixes arm64 and x86-64 nodes and their data folders
#
# Without a word it does both. JANGADA_BIN names the x86-64 programs; by default they are built.
# On an arm64 machine, use scripts/build.sh.
# Exit: 0 passed, 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

steps=()
for argument in "$@"; do
  case "$argument" in
    build | test) steps+=("$argument") ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not a step of this command." ;;
  esac
done
((${#steps[@]})) || steps=(build test)
[[ "$(uname -m)" == x86_64 ]] || die "this script is for x86-64 machines; on arm64, use scripts/build.sh."

build="$ROOT/build/arm64"
sysroot="$build/sysroot"

# apt with lists and downloads of its own, for a system on which nothing is installed.
arm64_apt() {
  apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Acquire::Retries=3 -o Debug::NoLocking=true \
    -o APT::Sandbox::User="$(id -un)" -o Dir::State="$build/apt" -o Dir::State::status=/dev/null \
    -o Dir::Cache="$build/apt" "$@"
}

make_sysroot() {
  local libraries package link
  # CMake's description of gRPC insists that the code generators exist.
  mapfile -t libraries < <("$ROOT/scripts/setup.sh" --list | grep -E -- '-dev$|^protobuf-compiler')
  say "fetching the arm64 libraries"
  rm -rf "$build/apt" "$sysroot.new"
  mkdir -p "$build"/apt/{lists,archives}/partial "$sysroot.new/usr/lib"
  ln -s usr/lib "$sysroot.new/lib"
  arm64_apt update
  arm64_apt install -y --download-only --no-install-recommends libc6-dev "${libraries[@]}"
  for package in "$build"/apt/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$sysroot.new"
  done
  # An absolute path, in a description for CMake or in a link, would lead out of the folder.
  find "$sysroot.new"/usr/lib/*/cmake -name '*.cmake' -exec sed -Ei 's|([";])/usr|\1${CMAKE_SYSROOT}/usr|g' {} +
  while read -r link; do
    ln -sfnr "$sysroot.new$(readlink "$link")" "$link"
  done < <(find "$sysroot.new/usr/lib" -lname '/*')
  mv "$sysroot.new" "$sysroot"
  rm -rf "$build/apt"
}

step_build() {
  [[ -d "$sysroot" ]] || make_sysroot
  cmake -S "$ROOT" -B "$build" -G Ninja --log-level=WARNING --toolchain "$ROOT/scripts/cmake/arm64-toolchain.cmake" \
    -DJANGADA_SYSROOT="$sysroot" -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_FLAGS_RELEASE='-Og -DNDEBUG'
  ninja -C "$build" -j "${JOBS:-$(nproc)}" jangada jangada-server base_tests
}

step_test() {
  local program emulated="$build/emulated" offset
  [[ -x "$build/bin/base_tests" ]] || die "the arm64 programs are not built; run $0 build first."
  [[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release jangada jangada-server
  mkdir -p "$emulated"
  for program in jangada jangada-server base_tests; do
    printf '#!/usr/bin/env bash\nexec qemu-aarch64 -cpu neoverse-n1 -L %q %q "$@"\n' "$sysroot" "$build/bin/$program" \
      >"$emulated/$program"
    chmod +x "$emulated/$program"
  done
  "$emulated/base_tests" --gtest_brief=1
  offset="$(python3 -c 'from tests.fixture.local_cluster import free_offset; print(free_offset(3))')"
  JANGADA_BIN="$emulated" "$ROOT/scripts/demo.sh" --dir "$build/demo" --offset "$offset"
  JANGADA_ARM64="$emulated" python3 "$ROOT/tests/packages/arm64.py" --verbose
}

"$ROOT/scripts/setup.sh" --arm64
for step in "${steps[@]}"; do "step_$step"; done
