#!/usr/bin/env bash
# Flips single bits in every kind of file of a stopped cluster, starts it, and compares what it serves.
#
#   scripts/sweep.sh [--nodes 1|3] [--bits N] [--seed N]
#
# By default 210 bits on three nodes, and as many on one. It prints the outcomes by kind of file and block. It uses
# loopback and a temporary folder, and installs its Python clients into build/tools at its first run.
# Exit: 0 no bit cost more than docs/concepts/guarantees.md allows, 1 one did, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

case " $* " in *" --help "* | *" -h "*) print_help; exit 0 ;; esac
"$ROOT/scripts/setup.sh" >&2
"$ROOT/scripts/build.sh" release jangada jangada-server >&2
cd "$ROOT"
exec python3 -m tests.fixture.python_clients tests/lived_in/sweep.py "$@"
