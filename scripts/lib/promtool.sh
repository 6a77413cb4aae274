#!/usr/bin/env bash
# Fetches promtool, with which the tests check the alert rules and the dashboard. Debian 12 has it only in the package
# prometheus, whose installation would start a server: so the package is unpacked, not installed. Debian 13 has a
# package promtool. Needs no root.
#
#   scripts/lib/promtool.sh FOLDER     makes FOLDER/promtool, unless it is there
#
# Exit: 0 it is there, 1 not.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

folder="$(realpath -m "${1:?names the folder}")"
[[ ! -x "$folder/promtool" ]] || exit 0
mkdir -p "$folder"
if installed="$(command -v promtool)"; then exec ln -sf "$installed" "$folder/promtool"; fi

scratch="$(mktemp -d -p "$folder")"
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
# The machine's package lists may be old or absent: then it takes lists of its own.
download() { "$@" download promtool 2>/dev/null || "$@" download prometheus; }
if ! download apt-get -qq 2>/dev/null; then
  mkdir -p lists/partial
  apt=(apt-get -qq -o Acquire::Retries=3 -o "Dir::State::Lists=$scratch/lists" -o "Dir::Cache=$scratch")
  { "${apt[@]}" update && download "${apt[@]}"; } ||
    die "apt-get could not download the package prometheus, see above; or put promtool on the PATH."
fi
dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool
mv usr/bin/promtool "$folder/promtool"
