#!/usr/bin/env bash
# Everything that must hold before a change lands: format, lint, include and style rules, build, tests, and a short run of each
# fuzzer.
#
#   scripts/check.sh [--all] [--sanitize] [--fix]
#
#   --all        has no effect: every file is linted, but those of tests/lint/older_cpp_files.txt
#   --sanitize   also build and test with AddressSanitizer and UndefinedBehaviorSanitizer, and, for the targets
#                that link neither gRPC nor RocksDB, with ThreadSanitizer; and compare the simulator's runs
#                in the two builds
#   --fix        format every C++ file first
#
# Goes through all parts and says at the end which failed. Exit: 0 all is well, 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

sanitize=false fix=false
for argument in "$@"; do
  case "$argument" in
    --all) ;;
    --sanitize) sanitize=true ;;
    --fix) fix=true ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not an option of this command." ;;
  esac
done
cd "$ROOT"

failed=()
part() {
  local name="$1" started=$SECONDS
  shift
  say "$name ..."
  if "$@"; then
    say "$name: good ($((SECONDS - started)) s)"
  else
    say "$name: FAILED ($((SECONDS - started)) s)"
    failed+=("$name")
  fi
}

sources() {
  find include base raft storage server client tests \( -name '*.h' -o -name '*.cc' \) -type f | sort
}

part "set-up" scripts/setup.sh --lint
if $fix; then sources | xargs clang-format-19 -i; fi
part "linters and type checker" scripts/lint.sh
part "tests" scripts/test.sh release --all
part "fuzzers, a few seconds each" scripts/fuzz.sh all --minutes 0.1
if $sanitize; then
  part "tests with AddressSanitizer and UndefinedBehaviorSanitizer" scripts/test.sh asan --all
  part "the same simulations in two builds" tests/sim/same_traces.py build/release/bin/sim build/asan/bin/sim
  part "tests with ThreadSanitizer" scripts/test.sh tsan
fi

((${#failed[@]} == 0)) || die "failed: $(printf '%s; ' "${failed[@]}" | sed 's/; $//')"
say "all is well"
