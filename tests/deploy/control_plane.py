"""A real API server with Kubernetes' own controllers, for a class of tests. There is no kubelet: pods stay pending."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.deploy import support
from tests.deploy.support import CHART, wait_for
from tests.packages.support import run

SERVER = "https://127.0.0.1:6443"
TOKEN = "token-of-the-test"
ZONE = "topology.kubernetes.io/zone"


def kubectl(*words: object, manifest: support.Manifest | None = None) -> str:
    return run("kubectl", *words, *(["--filename", "-"] if manifest else []), input=json.dumps(manifest))


def write_kubeconfig(file: pathlib.Path, authority: pathlib.Path, token: str) -> None:
    file.touch(0o600)
    file.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": str(authority)}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))


def any_fields(group: str, kind: str) -> support.Manifest:
    """In place of an operator's definition of a kind."""
    plural = kind.lower() + "s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}


class ControlPlaneCase(unittest.TestCase):
    @classmethod
    def start(cls, *words: str) -> None:
        log = cls.enterClassContext((cls.folder / f"{words[0]}.log").open("w"))
        process = cls.enterClassContext(subprocess.Popen(words, cwd=cls.folder, stdout=log, stderr=log))
        cls.addClassCleanup(process.kill)

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-keyout", "key", "-out", "crt",
            "-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1", cwd=cls.folder)
        (cls.folder / "tokens").write_text(f"{TOKEN},admin,1,system:masters\n"
                                           f"{TOKEN}-2,system:kube-controller-manager,2,system:masters\n")
        os.environ["KUBECONFIG"] = str(cls.folder / "admin")
        write_kubeconfig(cls.folder / "admin", cls.folder / "crt", TOKEN)
        write_kubeconfig(cls.folder / "controllers", cls.folder / "crt", f"{TOKEN}-2")
        cls.start("etcd", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
                  "--listen-peer-urls=http://127.0.0.1:2380")
        cls.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                  "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--tls-cert-file=crt",
                  "--tls-private-key-file=key", "--token-auth-file=tokens", "--authorization-mode=RBAC",
                  f"--service-account-issuer={SERVER}", "--service-account-key-file=crt",
                  "--service-account-signing-key-file=key", "--service-cluster-ip-range=10.96.0.0/16",
                  "--feature-gates=PodTopologyLabelsAdmission=true")
        wait_for(lambda: subprocess.run(["kubectl", "get", "--raw=/readyz"], capture_output=True).returncode == 0,
                 "the API server is ready", 300)
        cls.start("kube-controller-manager", "--kubeconfig=controllers", "--leader-elect=false", "--secure-port=0",
                  "--controllers=statefulset,serviceaccount,job,disruption,garbagecollector,pvc-protection")
        for group, kind in [("cert-manager.io", "Certificate"), ("monitoring.coreos.com", "ServiceMonitor"),
                            ("monitoring.coreos.com", "PrometheusRule")]:
            kubectl("create", manifest=any_fields(group, kind))
        kubectl("wait", "--for=condition=established", "customresourcedefinitions", "--all", "--timeout=120s")
        kubectl("create", manifest={"apiVersion": "v1", "kind": "Node",
                                    "metadata": {"name": "machine", "labels": {ZONE: "zone-b"}}})

    def use_namespace(self, name: str) -> None:
        """Its pods must meet the strictest of Kubernetes' security standards."""
        self.namespace = f"--namespace={name}"
        kubectl("create", manifest={"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def install(self, values: support.Manifest, *flags: str, chart: pathlib.Path = CHART) -> str:
        """Installs or upgrades, and returns what Helm prints."""
        return run("helm", "upgrade", "--install", "jangada", chart, self.namespace, *flags, "--values", "-",
                   input=json.dumps(values))

    def get(self, *what: str) -> dict[str, support.Manifest]:
        items = json.loads(kubectl("get", *what, self.namespace, "--output=json"))["items"]
        return {one["metadata"]["name"]: one for one in items}

    def await_pods(self, count: int) -> dict[str, support.Manifest]:
        def all_there() -> dict[str, support.Manifest]:
            pods = self.get("pods", "--selector=app.kubernetes.io/component=node")
            return pods if set(pods) == {f"jangada-{ordinal}" for ordinal in range(count)} else {}
        return wait_for(all_there, f"there are {count} pods")
