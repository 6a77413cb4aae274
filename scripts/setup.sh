#!/usr/bin/env bash
# Installs the packages that building and testing need. Quick (well under a second, no network)
# when nothing is missing, so the other scripts call it every time.
#
#   scripts/setup.sh [--programs] [--format] [--lint] [--docs] [--browser] [--kafka] [--fuzz] [--package]
#                    [--package-test] [--arm64] [--check] [--list]
#
#   --programs  only what builds the two programs and runs the demo: nothing for the tests
#   --format  also clang-format
#   --lint    also clang-format and clang-tidy
#   --docs    also Go, where there is none, and the certificates that it fetches with: the tests of the docs build grpcurl
#   --browser also Chromium and Selenium, with which the console is tested
#   --kafka   also Java and Maven, where there are none: bench.sh runs Apache Kafka beside us
#   --fuzz    also clang and its libFuzzer, which only scripts/fuzz.sh needs
#   --package       also what scripts/package.sh packs with
#   --package-test  also what its --test makes, boots and unpacks systems with
#   --arm64   also the cross-compiler and the emulator of scripts/arm64.sh
#   --check   installs nothing: lists what is missing and exits 1 if anything is
#   --list    installs nothing: prints the packages, one a line
#
# We build and test on Debian 12 and 13. Where systems name a package differently, the first name that this one offers
# is taken. Needs root, or sudo, only when a package is missing.
# Exit: 0 everything is installed, 1 something could not be, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

# a|b: one of these.
packages=(
  build-essential cmake ninja-build ccache mold pkg-config
  libgrpc++-dev libprotobuf-dev protobuf-compiler protobuf-compiler-grpc  # the APIs
  librocksdb-dev libsnappy-dev libzstd-dev liblz4-dev zlib1g-dev          # storage, compression
  'libboost1.83-dev|libboost1.81-dev'
  libfmt-dev libspdlog-dev libyaml-cpp-dev libssl-dev libre2-dev nlohmann-json3-dev libcli11-dev
  libavro-dev libprotoc-dev                                               # the console decodes records
  libcurl4-openssl-dev libcjose-dev libjansson-dev ca-certificates        # tokens of identity providers
  libpugixml-dev                                                          # S3's answers
  libgoogle-perftools-dev                                                 # tcmalloc
  libsystemd-dev                                                          # the watchdog
  python3                                                                 # the demo's checker
)
[[ " $* " == *" --programs "* ]] || packages+=(
  libgtest-dev libgmock-dev python3-pytest python3-pytest-subtests        # tests
  python3-grpcio python3-protobuf                                         # tests of the gRPC API
  python3-venv                                                            # tests install Python clients and linters
  kcat                                                                    # tests with a stock Kafka client
  e2fsprogs mount procps iproute2                                         # crash tests
  openssl                                                                 # tests: another authority's certificates
  elfutils                                                                # tests: the stacks of a client that hangs
  zsh                                                                     # tests of its completion
  curl                                                                    # the README's tour
  nftables strace libfaketime librdkafka-dev                              # chaos.sh
)
formatter=(clang-format-19)  # each version lays out some code in its own way
check_only=false
list_only=false
for argument in "$@"; do
  case "$argument" in
    --programs) ;;
    --docs) packages+=(ca-certificates); command -v go >/dev/null || packages+=(golang-go) ;;
    --browser) packages+=('chromium-headless-shell|chromium-browser' 'chromium-driver|chromium-chromedriver'
      python3-selenium fonts-dejavu-core) ;;
    --kafka)
      packages+=(ca-certificates)
      command -v java >/dev/null || packages+=(default-jre-headless)
      command -v mvn >/dev/null || packages+=(maven)
      ;;
    --format) packages+=("${formatter[@]}") ;;
    --lint) packages+=("${formatter[@]}" 'clang-tidy-22|clang-tidy') ;;
    --fuzz) packages+=(clang-19 libclang-rt-19-dev) ;;
    --package) packages+=(ca-certificates file git) ;;
    --package-test) packages+=(debootstrap skopeo systemd-container umoci) ;;
    --arm64) packages+=(g++-aarch64-linux-gnu qemu-user) ;;
    --check) check_only=true ;;
    --list) list_only=true ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not an option of this command." ;;
  esac
done

command -v dpkg-query >/dev/null ||
  die "this system has no dpkg; install by hand what these packages hold: ${packages[*]}"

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

release="$(. /etc/os-release 2>/dev/null && echo "${ID:-} ${VERSION_ID:-}")"
[[ "$release" == "debian 12" || "$release" == "debian 13" ]] ||
  say "this is ${release:-an unknown system}; we test on Debian 12 and 13, and try anyway"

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
    die "apt-get could not install the packages, see above."
  }
fi

find_missing
((${#missing[@]} == 0)) || die "still missing after the installation: ${missing[*]}"
say "done"
