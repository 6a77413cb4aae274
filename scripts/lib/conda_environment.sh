#!/usr/bin/env bash
# Makes the environment of environment.yml in build/conda, unless it is there already. Needs no root.
#
#   scripts/lib/conda_environment.sh [--check]
#
#   --check   makes nothing
#
# Exit: 0 it is there, 1 not.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
PROGRAM=setup.sh

# Programs and libraries have the folder compiled in, so an environment that was moved is made anew.
wanted="$CONDA_FOLDER $(grep -v '^ *#' "$ROOT/environment.yml" | cksum)"
mark="$CONDA_FOLDER/made-from"
[[ "$(cat "$mark" 2>/dev/null)" != "$wanted" ]] || exit 0
[[ "${1:-}" != --check ]] || die "build/conda does not hold the environment of environment.yml."

tool="$(conda_program)" ||
  die "install micromamba, mamba or conda and put it on PATH: unless root can install Debian's packages, the compiler and the libraries come from conda-forge."
[[ "$ROOT" != *[[:space:]]* ]] || die "conda's compiler does not work in a folder with a space in its path; move the checkout."

say "installing the compiler and the libraries from conda-forge into build/conda (2 GB), with ${tool##*/}"
rm -rf "$CONDA_FOLDER"
mkdir -p "$ROOT/build"
# Not `env create --file`: conda 26.7 takes the file's nodefaults for a channel, and fails where no such channel answers.
mapfile -t pins < <(sed -n '/^dependencies:/,$s/^  - //p' "$ROOT/environment.yml")
if ! output="$("$tool" create --yes --prefix "$CONDA_FOLDER" --override-channels --channel conda-forge "${pins[@]}" \
  2>&1 </dev/null)"; then
  tail -n 40 <<<"$output" >&2
  die "${tool##*/} could not make the environment of environment.yml, see above."
fi
echo "$wanted" >"$mark"
