#!/usr/bin/env bash
# Checks the Helm chart, the compose file and the image, without Docker and without a kubelet.
# docs/internals/contributing.md says what that shows. Needs root: all runs in namespaces of its own,
# which reach no other machine.
#
#   scripts/kubernetes.sh [render] [values] [api] [rollout] [oidc] [compose] [chart]
#
#   render   helm lint, the schemas of the values and of Kubernetes, docker-compose config
#   values   what the chart makes of its values, alone and as a dependency; its alert rules under promtool
#   api      installs, upgrades, grows and shrinks the chart in a real API server with its controllers
#   rollout  upgrades it there while pods are down
#   oidc     starts a node with the chart's options for identity providers, and logs in with that API server's tokens
#   compose  runs the image by itself, and as the compose file says
#   chart    runs the chart's pods: first start, rolling restart, growth, empty volumes; takes minutes
#
# Without a word all of them run. The image is made of the programs in $JANGADA_BIN, or of a new release build.
# helm, kubectl, kube-apiserver, kube-controller-manager, etcd and docker-compose come from the PATH; where one is
# missing, micromamba installs them into build/kubernetes. pip installs tests/deploy/requirements.txt there, and
# promtool comes from Debian.
# Exit: 0 all passed, 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

checks=()
for argument in "$@"; do
  case "$argument" in
    render | values | api | rollout | oidc | compose | chart) checks+=("$argument") ;;
    -h | --help) print_help; exit 0 ;;
    *) usage_error "$argument is not a check of this command." ;;
  esac
done
((${#checks[@]})) || checks=(render values api rollout oidc compose chart)
((EUID == 0)) || die "the checks make namespaces, which needs root."

"$ROOT/scripts/setup.sh" --package
tools="$ROOT/build/kubernetes"
PATH="$PATH:$tools/programs/bin:$tools/bin"
for program in helm kubectl kube-apiserver kube-controller-manager etcd docker-compose; do
  command -v "$program" >/dev/null && continue
  command -v micromamba >/dev/null || die "$program is missing; put it on the PATH, or micromamba, which installs it."
  micromamba create --yes --quiet --prefix "$tools/programs" --channel conda-forge \
    kubernetes-helm kubernetes-client kubernetes-server etcd docker-compose
done
"$ROOT/scripts/lib/promtool.sh" "$tools/bin"
requirements="$ROOT/tests/deploy/requirements.txt"
if ! cmp -s "$requirements" "$tools/installed.txt"; then
  python3 -m venv "$tools/python"
  "$tools/python/bin/pip" install --quiet --disable-pip-version-check --requirement "$requirements"
  cp "$requirements" "$tools/installed.txt"
fi

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
if [[ " ${checks[*]} " =~ \ (oidc|compose|chart)\  && -z "${JANGADA_BIN:-}" ]]; then
  "$ROOT/scripts/build.sh" release installable
fi
if [[ " ${checks[*]} " =~ \ (compose|chart)\  ]]; then
  python3 "$ROOT/scripts/lib/oci_image.py" "${JANGADA_BIN:-$ROOT/build/release/bin}" "$work"
  JANGADA_IMAGE_FILE="$(echo "$work"/*.oci.tar)"
  export JANGADA_IMAGE_FILE
fi

failed=()
for check in "${checks[@]}"; do
  "$tools/python/bin/python" -m "tests.deploy.${check}_test" --verbose || failed+=("$check")
done
((${#failed[@]} == 0)) || die "failed: ${failed[*]}"
say "passed: ${checks[*]}"
