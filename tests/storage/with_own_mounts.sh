#!/usr/bin/env bash
# Runs a test program in a mount namespace of its own, so that it can run beside other tests. Otherwise a namespace that
# one of those makes would keep a file system alive that this one has shut down, and mounts again.
set -euo pipefail
if unshare --mount true 2>/dev/null; then
  exec unshare --mount "$@"
fi
exec "$@"  # a user who may not do that can mount nothing either
