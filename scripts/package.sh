#!/usr/bin/env bash
# Builds Jangada and packs it, into build/packages. docs/operate/install.md says how each package is used.
#
#   scripts/package.sh [deb] [tarball] [image] [python] [--test]
#
#   deb      jangada_*.deb (server, command line, systemd unit) and libjangada-dev_*.deb (C++ library)
#   tarball  jangada-*.tar.gz, both programs with all their libraries, for any Linux
#   image    jangada_*.oci.tar, a container image; making it needs neither Docker nor root
#   python   jangada-*.whl, the Python client; needs Python 3.15, whose pip fetches the tools that generate its code
#   --test   makes them all, then installs and uses them on bare Debian systems, each in
#            namespaces of its own. Needs root and Debian's and Python's package registries; takes minutes.
#
# Without a word all are made. Earlier packages of the same kind are replaced. It needs Debian. The .deb files use Debian's
# compiler and libraries. The tarball and the image hold those of environment.yml, which takes micromamba, mamba or conda on
# PATH; without one, or with JANGADA_LIBRARIES=debian, they hold Debian's too.
# Exit: 0 made, 1 not, 2 wrong arguments.
set -euo pipefail
bundled_libraries="${JANGADA_LIBRARIES:-conda}"
export JANGADA_LIBRARIES=debian  # for the tools that pack, and for the .deb files
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

kinds=()
run_test=false
for argument in "$@"; do
  case "$argument" in
    deb | tarball | image | python) kinds+=("$argument") ;;
    --test) run_test=true ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not a kind of package or an option of this command." ;;
  esac
done
if $run_test || ((${#kinds[@]} == 0)); then kinds=(deb tarball image python); fi
if $run_test && ((EUID != 0)); then die "--test boots systems in namespaces, which needs root."; fi

umask 022
build="$ROOT/build/deb"
packages="$ROOT/build/packages"
mkdir -p "$packages"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
# The time of the last commit dates the files, and is the Debian revision: apt takes a later commit for an upgrade.
SOURCE_DATE_EPOCH="${SOURCE_DATE_EPOCH:-$(git -C "$ROOT" log -1 --format=%ct 2>/dev/null || date +%s)}"
export SOURCE_DATE_EPOCH

make_deb() {
  cpack --config "$build/CPackConfig.cmake" -B "$work" \
    -D CPACK_DEBIAN_PACKAGE_RELEASE="$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)"
}

make_tarball() { python3 "$ROOT/scripts/lib/tarball.py" "$bundled/bin" "$work"; }

make_image() { python3 "$ROOT/scripts/lib/oci_image.py" "$bundled/bin" "$work"; }

make_python() {
  "python$(cat "$ROOT/.python-version")" -m venv "$work/venv" && "$work/venv/bin/pip" wheel --no-deps --wheel-dir "$work" "$ROOT"
}

"$ROOT/scripts/setup.sh" --package
bundled=""
if [[ "${kinds[*]}" =~ tarball|image ]]; then
  if [[ "$bundled_libraries" == conda ]] && "$ROOT/scripts/lib/conda_environment.sh"; then
    bundled="$ROOT/build/shipped"
    "$ROOT/scripts/build.sh" shipped jangada jangada-server
  else
    bundled="$build"
    say "the tarball and the image get Debian's libraries, whose gRPC 1.51 has known flaws: docs/operate/install.md"
  fi
fi
# The library in libjangada-dev has line numbers. All programs are packed without them.
[[ "${kinds[*]}" != *deb* ]] || export DEBUG_LINES="${DEBUG_LINES:-1}"
[[ "${kinds[*]}" != *deb* && "$bundled" != "$build" ]] || "$ROOT/scripts/build.sh" deb installable
declare -A suffix=([deb]=.deb [tarball]=.tar.gz [image]=.oci.tar [python]=.whl)
for kind in "${kinds[@]}"; do
  "make_$kind" >"$work/log" 2>&1 || { cat "$work/log" >&2; die "could not make the $kind package, see above."; }
  rm -f "$packages"/*"${suffix[$kind]}"
  for file in "$work"/*"${suffix[$kind]}"; do
    mv "$file" "$packages/"
    say "made build/packages/$(basename "$file")"
  done
done

if $run_test; then
  "$ROOT/scripts/setup.sh" --package-test
  python3 "$ROOT/tests/packages/acceptance.py" --verbose
fi
