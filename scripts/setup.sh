#!/usr/bin/env bash
# Installs the packages that building and testing need. Quick (well under a second, no network)
# when nothing is missing, so the other scripts call it every time.
#
#   scripts/setup.sh [--programs] [--format] [--lint] [--docs] [--browser] [--kafka] [--fuzz] [--package]
#                    [--package-test] [--arm64] [--check] [--list] [--choose]
#
#   --programs  only what builds the two programs and runs the demo: nothing for the tests
#   --format  also clang-format
#   --lint    also clang-format and clang-tidy
#   --docs    also jq and the certificates that Go fetches with, and asks for Go 1.27: the tests of the docs build grpcurl
#   --browser also Chromium and Selenium, with which the console is tested
#   --kafka   the same for Java 25 and Maven 3.10: bench.sh runs Apache Kafka beside us
#   --fuzz    also clang and its libFuzzer, which only scripts/fuzz.sh needs
#   --package       also what scripts/package.sh packs with
#   --package-test  also what its --test makes, boots and unpacks systems with
#   --arm64   also the cross-compiler and the emulator of scripts/arm64.sh
#   --check   installs nothing: lists what is missing and exits 1 if anything is
#   --list    installs nothing: prints Debian's packages, one a line
#   --choose  installs nothing: prints which libraries it would take, debian or conda
#
# On Debian 12 and 13 it installs Debian's packages, with root or sudo. On any other Linux, and without root, it makes the
# environment of environment.yml in build/conda, with micromamba, mamba or conda. JANGADA_LIBRARIES=conda or debian
# chooses instead; once the programs were built with conda's libraries, that choice stays. With them, the tools of the
# options above are installed only for root on Debian.
# Exit: 0 everything is installed, 1 something could not be, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

# a|b: one of these.
in_conda=(  # environment.yml has these too
  build-essential cmake ninja-build ccache mold pkg-config
  libgrpc++-dev libprotobuf-dev libprotoc-dev protobuf-compiler protobuf-compiler-grpc  # the APIs
  librocksdb-dev libsnappy-dev libzstd-dev liblz4-dev zlib1g-dev          # storage, compression
  'libboost1.83-dev|libboost1.81-dev'
  libfmt-dev libspdlog-dev libyaml-cpp-dev libssl-dev libre2-dev nlohmann-json3-dev libcli11-dev
  libcurl4-openssl-dev libpugixml-dev                                     # identity providers, S3
  libgoogle-perftools-dev                                                 # tcmalloc
  python3                                                                 # the demo's checker
)
packages=(
  libavro-dev                                                             # the console decodes records
  libcjose-dev libjansson-dev ca-certificates                             # tokens of identity providers
)
if [[ " $* " != *" --programs "* ]]; then
  in_conda+=(
    libgtest-dev libgmock-dev python3-pytest python3-pytest-subtests      # tests
    python3-grpcio python3-protobuf                                       # tests of the gRPC API
    python3-venv                                                          # tests install Python clients and linters
    kcat                                                                  # tests with a stock Kafka client
    procps                                                                # crash tests
    openssl                                                               # tests: another authority's certificates
    zsh                                                                   # tests of its completion
    curl                                                                  # the README's tour
    strace libfaketime librdkafka-dev                                     # chaos.sh
  )
  packages+=(
    e2fsprogs mount iproute2                                              # crash tests
    elfutils                                                              # tests: the stacks of a client that hangs
    nftables                                                              # chaos.sh
  )
fi
formatter=(clang-format-19)  # each version lays out some code in its own way
tools=()  # those that the options ask for; conda's environment has none of them
check_only=false
list_only=false
choose_only=false
ask_for() { command -v "$1" >/dev/null || say "put $2 on PATH: Debian's is too old" >&2; }
for argument in "$@"; do
  case "$argument" in
    --programs) ;;
    --docs) tools+=(ca-certificates jq); ask_for go "Go 1.27" ;;
    --browser) tools+=('chromium-headless-shell|chromium-browser' 'chromium-driver|chromium-chromedriver'
      python3-selenium python3-pytest python3-pytest-subtests python3-grpcio python3-protobuf fonts-dejavu-core) ;;
    --kafka)
      tools+=(ca-certificates)
      ask_for java "Java 25"
      ask_for mvn "Maven 3.10"
      ;;
    --format) tools+=("${formatter[@]}") ;;
    --lint) tools+=("${formatter[@]}" 'clang-tidy-22|clang-tidy') ;;
    --fuzz) tools+=(clang-22 libclang-rt-22-dev) ;;
    --package) tools+=(ca-certificates file g++ git) ;;
    --package-test) tools+=(debootstrap skopeo systemd-container umoci) ;;
    --arm64) tools+=(g++-aarch64-linux-gnu qemu-user) ;;
    --check) check_only=true ;;
    --list) list_only=true ;;
    --choose) choose_only=true ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not an option of this command." ;;
  esac
done

[[ "${JANGADA_LIBRARIES:-debian}" =~ ^(debian|conda)$ ]] || usage_error "JANGADA_LIBRARIES must be debian or conda."
beside_conda=("${packages[@]}" "${tools[@]}")
without_tools=("${in_conda[@]}" "${packages[@]}")
packages=("${without_tools[@]}" "${tools[@]}")
release="$(. /etc/os-release 2>/dev/null && echo "${ID:-} ${VERSION_ID:-}")" || true
is_tested_release() { [[ "$release" == "debian 12" || "$release" == "debian 13" ]]; }
has_apt() { command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; }

find_missing() {
  local entry name names
  declare -A installed=()
  IFS=' |' read -ra names <<<"${packages[*]}"
  while read -r name; do installed["$name"]=1; done < <(
    dpkg-query -W -f '${db:Status-Status} ${Package}\n' "${names[@]}" 2>/dev/null | sed -n 's/^installed //p')
  missing=()
  for entry in "${packages[@]}"; do
    for name in ${entry//|/ }; do
      [[ -z "${installed[$name]:-}" ]] || continue 2
    done
    missing+=("$entry")
  done
}

# Prints the first name of an entry that the package lists offer. If they offer none, apt names the first as missing.
choose() {
  local name
  if [[ "$1" == *'|'* ]]; then
    for name in ${1//|/ }; do
      [[ "$(LC_ALL=C apt-cache policy "$name" 2>/dev/null)" =~ Candidate:\ [0-9] ]] || continue
      echo "$name"
      return
    done
  fi
  echo "${1%%|*}"
}

if $list_only; then
  for entry in "${packages[@]}"; do choose "$entry"; done
  exit 0
fi

# Debian's packages, if they are installed or can be. Another system with apt may have too old ones.
can_take_debian() {
  local packages=("${without_tools[@]}")
  has_apt || return 1
  find_missing
  ((${#missing[@]})) || return 0
  is_tested_release || ! conda_program >/dev/null || return 1
  ((EUID == 0)) || { command -v sudo >/dev/null && sudo true; }
}

libraries="$(current_libraries)"
[[ -n "${JANGADA_LIBRARIES:-}" || "$libraries" == conda ]] || { $check_only && has_apt; } || can_take_debian || libraries=conda
if $choose_only; then
  echo "$libraries"
  exit 0
fi

if [[ "$libraries" == conda ]]; then
  ! $check_only || exec "$ROOT/scripts/lib/conda_environment.sh" --check
  "$ROOT/scripts/lib/conda_environment.sh"
  # The rest is a bonus: the build does without its features, and the tests that need it are skipped.
  has_apt && ((EUID == 0)) || exit 0
  packages=("${beside_conda[@]}")
fi

has_apt || die "this needs Debian's packages, and this system has no apt. Only the release build and its tests" \
  "can take conda-forge's libraries, with JANGADA_LIBRARIES=conda."
find_missing
((${#missing[@]})) || exit 0
if $check_only; then
  die "missing packages: ${missing[*]}"
fi

as_root=()
if ((EUID != 0)); then
  command -v sudo >/dev/null ||
    die "packages are missing and only root can install them; as root: apt-get install $(for entry in "${missing[@]}"; do choose "$entry"; done | xargs)"
  as_root=(sudo)
fi

is_tested_release || say "this is ${release:-an unknown system}; we test on Debian 12 and 13, and try anyway"

apt() {
  ${as_root[@]+"${as_root[@]}"} env DEBIAN_FRONTEND=noninteractive \
    apt-get -qq -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 "$@"
}

install_missing() {
  local entry chosen=()
  for entry in "${missing[@]}"; do chosen+=("$(choose "$entry")"); done
  apt install -y --no-install-recommends "${chosen[@]}"
}

say "installing ${#missing[@]} packages: ${missing[*]}"
log="$(mktemp)"
trap 'rm -f "$log"' EXIT
# The package lists may be old or absent: fetch them only when the first try fails.
if ! install_missing >"$log" 2>&1; then
  say "fetching the package lists first"
  apt update >"$log" 2>&1 || { cat "$log" >&2; die "apt-get update failed, see above."; }
  install_missing >"$log" 2>&1 || {
    cat "$log" >&2
    die "apt-get could not install the packages, see above. JANGADA_LIBRARIES=conda takes them from conda-forge."
  }
fi

find_missing
((${#missing[@]} == 0)) || die "still missing after the installation: ${missing[*]}"
say "done"
