#!/usr/bin/env bash
# Builds Jangada: installs what is missing, configures with Ninja, builds.
#
#   scripts/build.sh [release|shipped|deb|debug|asan|tsan|fuzz|coverage] [TARGET...]
#
#   release   optimised (default)
#   shipped   the programs of the tarball and the image: optimised, with conda-forge's libraries and all features
#   deb       the programs of the .deb files: optimised, by Debian's own compiler, so that they need no newer libstdc++
#   debug     not optimised, DCHECK on
#   asan      AddressSanitizer and UndefinedBehaviorSanitizer over everything of ours
#   tsan      ThreadSanitizer, only the tests with threads that call neither gRPC nor RocksDB
#   fuzz      clang's libFuzzer with the sanitizers of asan, only the fuzz targets (scripts/fuzz.sh runs them)
#   coverage  counts which lines the simulator reaches; builds only what scripts/sim.sh --coverage needs
#
# Without a TARGET everything of the preset is built. Binaries land in build/PRESET/bin/.
# JANGADA_LIBRARIES=conda or debian chooses the libraries of release (scripts/setup.sh); the presets from deb on take Debian's.
# JOBS=N sets the number of compilers; by default one per core, fewer where memory is short.
# DEBUG_LINES=1 gives the release build line numbers, for debuggers and profilers. It keeps them until DEBUG_LINES=0.
# Exit: 0 built, 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

readonly FAST_MINUTES=9 SLOW_MINUTES=36  # as in README.md

case "${1:-}" in
  -h | --help) print_help; exit 0 ;;
  release | shipped | deb | debug | asan | tsan | fuzz | coverage) preset="$1"; shift ;;
  "") preset=release ;;
  *) usage_error "$1 is not a preset." ;;
esac

[[ "${JOBS:-1}" =~ ^(0|[1-9][0-9]*)$ ]] || usage_error "JOBS must be a number."

# The programs alone need none of the tests' packages. The tests are configured wherever those are installed.
needs=()
[[ ! "$* " =~ ^((jangada|jangada-server|installable)\ )+$ ]] || needs=(--programs)
[[ "$preset" != fuzz ]] || needs=(--fuzz)
case "$preset" in
  release) JANGADA_LIBRARIES="$("$ROOT/scripts/setup.sh" --choose "${needs[@]}")" ;;
  shipped) JANGADA_LIBRARIES=conda ;;
  *) JANGADA_LIBRARIES=debian ;;
esac
export JANGADA_LIBRARIES
"$ROOT/scripts/setup.sh" "${needs[@]}"
find_tools
if "$ROOT/scripts/setup.sh" --check 2>/dev/null; then testing=ON; else testing=OFF; fi

# The cache serves every checkout on the machine: paths below the checkout do not count.
export CCACHE_BASEDIR="${CCACHE_BASEDIR:-$ROOT}"
export CCACHE_NOHASHDIR=1
# It knows GCC only by its name, and behind another, such as conda's c++, no precompiled header would hit.
[[ "$preset" == fuzz || "$(${CXX:-c++} --version 2>&1)" == *clang* ]] || export CCACHE_COMPILERTYPE=gcc
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime

options=(-DCMAKE_BUILD_TYPE=RelWithDebInfo)
targets=("$@")
case "$preset" in
  shipped)
    options+=(-DJANGADA_ALL_FEATURES=ON)
    testing=OFF
    ;;
  deb)
    options+=(-DCMAKE_CXX_COMPILER=/usr/bin/c++)
    testing=OFF
    ;;
  debug) options=(-DCMAKE_BUILD_TYPE=Debug) ;;
  asan) options+=(-DJANGADA_ASAN=ON) ;;
  tsan)
    options+=(-DJANGADA_TSAN=ON)
    ((${#targets[@]})) || targets=(jangada_tsan)
    ;;
  fuzz)
    options+=(-DJANGADA_FUZZ=ON -DCMAKE_CXX_COMPILER=clang++-22)
    ((${#targets[@]})) || targets=(fuzzers)
    ;;
  coverage)
    options+=(-DJANGADA_COVERAGE=ON)
    ((${#targets[@]})) || targets=(sim jangada_threads)
    ;;
esac

options+=(-DBUILD_TESTING="$testing" ${DEBUG_LINES:+"-DJANGADA_DEBUG_LINES=$DEBUG_LINES"})

build="$ROOT/build/$preset"
# CMake keeps the compiler and the libraries that it has found, so the folder is begun anew when they change.
made_from="$(cat "$build/libraries" 2>/dev/null || echo debian)"
[[ "$made_from" == "$JANGADA_LIBRARIES" ]] || rm -rf "$build"
if [[ "$JANGADA_LIBRARIES" == conda ]]; then
  [[ ! "$CONDA_FOLDER/made-from" -nt "$build/libraries" ]] || rm -rf "$build"
  options+=(-DCMAKE_CXX_COMPILER="$CONDA_FOLDER/bin/c++" -DCMAKE_PREFIX_PATH="$CONDA_FOLDER"
    -DJANGADA_PYTHON="$CONDA_FOLDER/bin/python3")
fi
mkdir -p "$build"
echo "$JANGADA_LIBRARIES" >"$build/libraries"
started=$SECONDS
if ! output="$(cmake -S "$ROOT" -B "$build" -G Ninja "${options[@]}" 2>&1)"; then
  printf '%s\n' "$output" >&2
  die "CMake could not configure the build, see above."
fi
sed -n '/^CMake Warning/,/^-- /{/^-- /!p}' <<<"$output" >&2
jobs="$(compiler_jobs)"
if [[ "$preset" == release && ! -e "$build/bin/jangada-server" ]]; then
  cores=$((0 < jobs && jobs < $(nproc) ? jobs : $(nproc)))
  say "the first build of the programs takes $FAST_MINUTES to $SLOW_MINUTES minutes of processor time:" \
    "about $((FAST_MINUTES / cores + 1)) to $((SLOW_MINUTES / cores + 1)) minutes here, with -j $jobs"
fi
ninja -C "$build" -j "$jobs" ${targets[@]+"${targets[@]}"} || die "the build failed, see above."
say "$preset is built in $((SECONDS - started)) s (-j $jobs); binaries are in build/$preset/bin/"
