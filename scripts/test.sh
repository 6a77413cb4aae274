#!/usr/bin/env bash
# Sets up, builds and runs the tests: the unit tests, storage, the simulator, and real nodes for each feature. Once
# the packages are installed (scripts/setup.sh), that needs no network, no root and no browser.
#
#   scripts/test.sh [release|debug|asan|tsan] [--quick | --all] [CTEST-OPTION...]
#
#   --quick   only the fast tests that start no node
#   --all     every test; it first downloads a browser, client libraries and tools
#
# Other options go to ctest. -R REGEX chooses among all tests by name, and -L by label; -N builds and lists them.
# -j N sets how many run at once (default: two per core, one under sanitizers, fewer where memory is short).
# Tests use loopback, free ports and temporary folders only. With CI=true in the environment a skipped test is a failure,
# unless its reason is listed in tests/allowed-skips.txt. The last line is "N passed, N failed", counted in single cases.
# Exit: 0 all passed, 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

readonly MIB_PER_TEST=1024  # three nodes and their clients
readonly MOST_JOBS=16       # the tests share one disk, and 200 ranges of ports

preset=release
case "${1:-}" in
  release | debug | asan | tsan) preset="$1"; shift ;;
  "" | -*) ;;
  *) usage_error "$1 is not a preset." ;;
esac

# ctest says nothing of an option that it does not know, and runs everything. (Not there yet on a bare machine: no check.)
known="$(ctest --help 2>/dev/null | sed -nE '/^ +-/p' | grep -oE '(^| |,)-[A-Za-z-]+' | tr -d ' ,' || true)"
scope="" implied_scope=default lists_only=false
options=()
for argument in "$@"; do
  case "${argument%%=*}" in
    -h | --help) print_help; exit 0 ;;
    --quick | --all)
      [[ "${scope:=${argument#--}}" == "${argument#--}" ]] || usage_error "choose one of --quick and --all."
      continue
      ;;
    -R | --tests-regex | -L | --label-regex | --rerun-failed) implied_scope=all ;;
    -N | --show-only) lists_only=true ;;
    release | debug | asan | tsan) ((${#options[@]})) || usage_error "the preset $argument must come first." ;;
    -j[0-9]*) ;;
    -*)
      [[ -z "$known" ]] || grep -qxF -e "${argument%%=*}" <<<"$known" ||
        usage_error "$argument is not an option of this command or of ctest."
      ;;
  esac
  options+=("$argument")
done
scope="${scope:-$implied_scope}"

targets=()
[[ "$scope" == all || "$preset" == tsan ]] || targets=(default_tests)
"$ROOT/scripts/build.sh" "$preset" "${targets[@]}"
find_tools

# scripts/cmake/JangadaTests.cmake explains the labels.
build="$ROOT/build/$preset"
ctest=(ctest --test-dir "$build")
[[ "$preset" != tsan ]] || ctest+=(-R "$(cat "$build/tsan-tests.txt")")
case "$scope" in
  quick) ctest+=(-L '^quick$') ;;
  default) ctest+=(-L '^(quick|standard)$') ;;
esac
! $lists_only || exec "${ctest[@]}" "${options[@]}"

selects_any() { [[ "$("${ctest[@]}" "${options[@]}" -N "$@" 2>/dev/null)" != *"Total Tests: 0"* ]]; }
# Without root on Debian, scripts/setup.sh cannot install what conda's environment lacks.
skipped_labels=""
skip_label() {
  say "skipping the tests with the label $1: they need $2"
  skipped_labels+="${skipped_labels:+|}$1"
}
if [[ "$scope" == all ]]; then
  ! selects_any -L packages || "$ROOT/scripts/setup.sh" --package
  if selects_any -L browser; then
    "$ROOT/scripts/setup.sh" --browser
    /usr/bin/python3 -c 'import selenium' 2>/dev/null || skip_label browser "Debian's Chromium and Selenium"
  fi
  if selects_any -L downloads -L docs; then
    "$ROOT/scripts/setup.sh" --docs --kafka
    { command -v go && command -v mvn; } >/dev/null || skip_label docs "Go and Maven"
  fi
  [[ -z "$skipped_labels" ]] || ctest+=(-LE "^($skipped_labels)$")
  if [[ "$skipped_labels" != *docs* ]] && selects_any -L downloads -L docs; then
    "$ROOT/scripts/lib/test_tools.sh" --docs
  elif selects_any -L downloads; then
    "$ROOT/scripts/lib/test_tools.sh"
  fi
fi

results="$build/test-results"
rm -rf "$results"
mkdir -p "$results"
# Each call of a client library that a test gave up on adds a line: tests/fixture/abandon.py.
export JANGADA_ABANDONED_CALLS="$results/abandoned-calls.txt"
# A service or a container of systemd passes this on, and the tests' nodes would take that systemd for theirs.
unset NOTIFY_SOCKET
# Makes a leak, a race or undefined behaviour fail the test that met it.
export ASAN_OPTIONS="${ASAN_OPTIONS:-detect_leaks=1:abort_on_error=0}"
export LSAN_OPTIONS="${LSAN_OPTIONS:-suppressions=$ROOT/tests/known-leaks.txt:print_suppressions=0}"
export UBSAN_OPTIONS="${UBSAN_OPTIONS:-print_stacktrace=1:halt_on_error=1}"
export TSAN_OPTIONS="${TSAN_OPTIONS:-halt_on_error=1:second_deadlock_stack=1}"

case "$preset" in
  asan | tsan) jobs="$(jobs_that_fit 1 $((3 * MIB_PER_TEST)))" ;;
  *) jobs="$(jobs_that_fit 2 "$MIB_PER_TEST")" ;;  # most tests wait for timers and disks
esac
status=0
"${ctest[@]}" --progress --output-on-failure --no-tests=error -j $((jobs < MOST_JOBS ? jobs : MOST_JOBS)) \
  --output-junit "$results/ctest.xml" --test-output-truncation head "${options[@]}" || status=1

hint=""
[[ "$scope" != default || "$preset" == tsan ]] || hint="\
scripts/test.sh --all adds the lived-in cluster, more faults and procedures on real nodes, 120 simulated worlds,
the fuzzers' seeds, the Python package, librdkafka, the console in a browser, the packages and the manual's
examples. It needs a network, and takes about five times as long. scripts/lint.sh runs the linters and the type checker."
python3 "$ROOT/scripts/lib/test_report.py" --results "$results" --allowed-skips "$ROOT/tests/allowed-skips.txt" \
  --hint "$hint" || status=1
exit "$status"
