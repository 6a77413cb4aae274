#!/usr/bin/env bash
# Runs the linters and the type checker: clang-format and clang-tidy for C++, ruff and mypy for Python.
#
#   scripts/lint.sh
#
# Installs them at its first run. They skip the older files that tests/lint/older_cpp_files.txt and pyproject.toml list,
# and clang-tidy skips the files that are as in the last release. JOBS=N sets how many files are linted at once.
# Exit: 0 nothing was found, 1 something was, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

case "${1:-}" in
  -h | --help) print_help; exit 0 ;;
  "") ;;
  *) usage_error "$1 is not an option of this command." ;;
esac

cd "$ROOT"
scripts/setup.sh --lint
scripts/build.sh release jangada-server  # clang-tidy needs the compile commands and the generated headers
JOBS="$(compiler_jobs)" python3 -m tests.fixture.python_clients -m pytest --verbose \
  tests/lint/standard_linters_test.py tests/lint/clang_tidy_new_files_test.py || exit 1
