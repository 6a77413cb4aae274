"""What the checks of scripts/kubernetes.sh share: their isolation, and the rendering of the chart."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

import yaml

from tests.packages.support import ROOT, run

CHART = ROOT / "deploy" / "helm"
RELEASE = "jangada"
NAMESPACE = "logs"
OPEN = {"allowAnonymous": True}
RELEASED_CHART = ROOT / "tests" / "deploy" / "released" / "jangada-0.6.0.tgz"
RELEASED_VALUES: dict[str, Any] = {
    "tls": {"issuerRef": {"name": "company", "kind": "ClusterIssuer"}},
    "firstUser": {"passwordSecret": "admin"},
    "external": {"type": "LoadBalancer", "host": "{pod}.example.com", "annotations": {"example.com/name": "{pod}"},
                 "sourceRanges": ["192.0.2.0/24"]},
    "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    "rack": {"lookupImage": "localhost/kubectl:1"},
    "spread": {"zones": "required", "machines": "required"},
    "config": {"storage.cache_bytes": 268435456, "tls.http_client_certificates": "required"},
    "image": {"pullSecrets": ["registry"]},
    "storage": {"className": "fast"},
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "logs", "operator": "Exists"}],
    "podLabels": {"team": "logs"},
    "podAnnotations": {"example.com/owner": "logs"},
}
DIGEST = "sha256:" + "0123456789abcdef" * 4
APPLICATIONS = [{"namespaceSelector": {"matchLabels": {"team": "shop"}}}]
FAST_MACHINES = {"requiredDuringSchedulingIgnoredDuringExecution": {
    "nodeSelectorTerms": [{"matchExpressions": [{"key": "nvme", "operator": "Exists"}]}]}}
OIDC: dict[str, Any] = {
    "issuer": "https://login.example.com/realms/shop", "audience": ["jangada", "api://jangada"],
    "principalClaim": "preferred_username", "groupsClaim": "realm_access.roles", "prefix": "staff:",
    "keysUrl": "https://keycloak.login/certs", "ca": {"configMap": "company", "key": "root.pem"},
    "bearerToken": {"secret": "asker"}, "keysRefreshMs": 86400000, "scopes": "openid profile", "cliClientId": "0123",
    "console": {"clientId": "console", "clientSecret": {"secret": "console"}, "url": "https://log.example.com/"},
    "moreIssuers": [{"issuer": "https://partner.example.com", "audience": "logs", "prefix": "partner:",
                     "groupsClaim": "", "keys": {"configMap": "partner"}}],
    "serviceAccounts": {"enabled": True},
}
BUCKET: dict[str, Any] = {
    "url": "s3://backups/logs", "endpoint": "https://s3.example.com:9000", "region": "eu-west-1",
    "ca": {"configMap": "company", "key": "root.pem"},
    "webIdentity": {"roleArn": "arn:aws:iam::123456789012:role/logs"},
}
EVERYTHING = RELEASED_VALUES | {
    "oidc": OIDC,
    "objectStorage": BUCKET,
    "mirror": {"sourceSecret": "kafka", "topics": "orders,shop[.].*"},
    "image": {"pullSecrets": ["registry"], "digest": DIGEST},
    "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}, "clientCertificateSecret": "scraper"},
    "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}},
    "networkPolicy": {"enabled": True, "clients": APPLICATIONS},
    "rollout": {"admissionPolicy": True},
    "extraEnv": [{"name": "TZ", "value": "UTC"}],
    "affinity": {"nodeAffinity": FAST_MACHINES},
}

Manifest = dict[str, Any]


def main() -> None:
    """Runs the calling module's tests with a network, mounts, processes and a home folder of their own."""
    if os.getpid() == 1:
        run("ip", "link", "set", "lo", "up")
        unittest.main()
    with tempfile.TemporaryDirectory(prefix="jangada-") as home:
        kept = {name: os.environ[name] for name in ("PATH", "PYTHONPATH", "JANGADA_BIN", "JANGADA_IMAGE_FILE")
                if name in os.environ}
        os.chmod(home, 0o755)
        isolated = ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
        sys.exit(subprocess.run(
            [*isolated, sys.executable, *sys.orig_argv[1:]],
            env={**kept, "HOME": home, "TMPDIR": home, "PYTHONDONTWRITEBYTECODE": "1"}, check=False).returncode)


def wait_for(condition: Callable[[], Any], what: str, seconds: float = 180) -> Any:
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s in vain until {what}")
        time.sleep(0.25)
    return found


def new_folder(test: unittest.TestCase) -> pathlib.Path:
    return pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))


def render(values: dict[str, Any] | str, release: str = RELEASE, *flags: str,
           chart: pathlib.Path = CHART) -> dict[tuple[str, str], Manifest]:
    """The chart's objects, by kind and name. Values that are text are a file of YAML."""
    text = run("helm", "template", release, chart, "--namespace", NAMESPACE, "--values", "-", *flags,
               input=values if isinstance(values, str) else json.dumps(values))
    return {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(text) if one}


def render_compose(password: str | None = None, file: str = "compose.yaml", **variables: str) -> Manifest:
    variables |= {} if password is None else {"JANGADA_CONSOLE_PASSWORD": password}
    text = run("docker-compose", "--file", ROOT / file, "--env-file", os.devnull, "config", "--format=json",
               env={**os.environ, **variables})
    return dict(json.loads(text))
