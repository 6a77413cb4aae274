# What every script here shares: the folder of the checkout, and how to speak and to give up.
# Sourced, never run. Sets ROOT and PROGRAM, lets Python find the package `tests`, and finds the tools of conda's environment.

ROOT="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
PROGRAM="$(basename "$0")"
export PYTHONPATH="$ROOT${PYTHONPATH:+:$PYTHONPATH}"

CONDA_FOLDER="$ROOT/build/conda"

# Prints debian or conda: the libraries that JANGADA_LIBRARIES names, or else those of the last release build.
current_libraries() { echo "${JANGADA_LIBRARIES:-$(cat "$ROOT/build/release/libraries" 2>/dev/null || echo debian)}"; }

# With conda's libraries, its compiler, Python and tools come first. Call it again after a build, which may choose them.
find_tools() {
  PATH="${PATH//"$CONDA_FOLDER/bin:"/}"
  [[ "$(current_libraries)" != conda ]] || PATH="$CONDA_FOLDER/bin:$PATH"
}
find_tools

# Prints the first program on PATH that can make the environment; fails if there is none.
conda_program() { type -P micromamba || type -P mamba || type -P conda; }

say() { printf '%s: %s\n' "$PROGRAM" "$*"; }

# One sentence on stderr, exit 1.
die() {
  printf '%s: %s\n' "$PROGRAM" "$*" >&2
  exit 1
}

# A mistake in the command line: exit 2.
usage_error() {
  printf '%s: %s Try %s --help.\n' "$PROGRAM" "$*" "$0" >&2
  exit 2
}

# The comment block that opens the calling script is its help text: one text for both readers.
print_help() {
  awk 'NR == 1 { next } /^#/ { sub(/^# ?/, ""); print; next } { exit }' "$0"
}

# The memory that is available, in MiB: the machine's, or less if a container or another control group limits it.
available_mib() {
  local mib group file limit files=(/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)
  mib="$(awk '/^MemAvailable:/ { print int($2 / 1024) }' /proc/meminfo)"
  group="$(sed -n 's/^0:://p' /proc/self/cgroup 2>/dev/null || true)"
  while [[ "$group" == /?* ]]; do
    files+=("/sys/fs/cgroup$group/memory.max")
    group="${group%/*}"
  done
  for file in "${files[@]}"; do
    limit="$(cat "$file" 2>/dev/null || true)"
    if [[ "$limit" =~ ^[0-9]+$ ]] && ((limit >> 20 < mib)); then mib=$((limit >> 20)); fi
  done
  echo "$mib"
}

# jobs_that_fit PER_CORE MIB: how many jobs of that size to run at once; at least one.
jobs_that_fit() {
  local by_cores=$(($1 * $(nproc))) by_memory=$(($(available_mib) / $2))
  echo $((by_memory < 1 ? 1 : by_memory < by_cores ? by_memory : by_cores))
}

# How many compilers or linters to run at once. The largest files take nearly 2 GiB.
compiler_jobs() { echo "${JOBS:-$(jobs_that_fit 1 2048)}"; }
