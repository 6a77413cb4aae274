#!/usr/bin/env bash
# Downloads what the tests with the label `downloads` need, so that no test waits for a registry. Most of it goes into
# build/tools; Go and Maven keep their own caches. It needs no network when nothing has changed.
#
#   scripts/lib/test_tools.sh [--docs]
#
#   --docs   also what the manual's commands install: grpcurl, and packages for Python, Go and Java
#
# Exit: 0 all is there, 1 not.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
trap 'die "a download failed, see above. The tests of --all need the package registries; the others need no network."' ERR

tools="$ROOT/build/tools"
examples="$ROOT/docs/examples"
python3 -m tests.fixture.python_clients -c ''
"$ROOT/scripts/lib/promtool.sh" "$tools"
[[ "${1:-}" == --docs ]] || exit 0

"$ROOT/scripts/setup.sh" --docs --kafka
"$ROOT/scripts/lib/grpcurl.sh" "$tools"
(cd "$examples/go" && go mod download)

mark="$tools/wheels/$(cat "$ROOT/pyproject.toml" "$ROOT/client/python/hatch_build.py" "$examples/kafka-java/pom.xml" | cksum | tr ' ' -)"
[[ ! -e "$mark" ]] || exit 0
mvn -q -B -f "$examples/kafka-java/pom.xml" dependency:copy-dependencies -DoutputDirectory="$tools/kafka-examples/jars"
pip=("$tools/python/bin/pip" --quiet --disable-pip-version-check)
"${pip[@]}" wheel --wheel-dir "$tools/wheels" "$ROOT" kafka-python
python3 -c 'import sys, tomllib; print(*tomllib.load(sys.stdin.buffer)["build-system"]["requires"], sep="\n")' \
  <"$ROOT/pyproject.toml" | "${pip[@]}" wheel --wheel-dir "$tools/wheels" --requirement /dev/stdin
touch "$mark"
