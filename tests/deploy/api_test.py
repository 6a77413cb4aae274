"""The chart in a real API server with Kubernetes' own controllers. There is no kubelet, so every pod stays pending."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.deploy import support
from tests.deploy.support import CHART, EVERYTHING, OPEN, wait_for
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


class ApiTest(unittest.TestCase):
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
        (cls.folder / "tokens").write_text(f"{TOKEN},admin,1,system:masters\n")
        os.environ["KUBECONFIG"] = str(cls.folder / "admin")
        write_kubeconfig(cls.folder / "admin", cls.folder / "crt", TOKEN)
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
        cls.start("kube-controller-manager", "--kubeconfig=admin", "--leader-elect=false", "--secure-port=0",
                  "--controllers=statefulset,serviceaccount,job,disruption,garbagecollector,pvc-protection")
        for group, kind in [("cert-manager.io", "Certificate"), ("monitoring.coreos.com", "ServiceMonitor")]:
            kubectl("create", manifest=any_fields(group, kind))
        kubectl("wait", "--for=condition=established", "customresourcedefinitions", "--all", "--timeout=120s")
        kubectl("create", manifest={"apiVersion": "v1", "kind": "Node",
                                    "metadata": {"name": "machine", "labels": {ZONE: "zone-b"}}})

    def use_namespace(self, name: str) -> None:
        """Its pods must meet the strictest of Kubernetes' security standards."""
        self.namespace = f"--namespace={name}"
        kubectl("create", manifest={"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def install(self, values: dict) -> None:
        run("helm", "upgrade", "--install", "jangada", CHART, self.namespace, "--values", "-", input=json.dumps(values))

    def get(self, *what: str) -> dict[str, support.Manifest]:
        items = json.loads(kubectl("get", *what, self.namespace, "--output=json"))["items"]
        return {one["metadata"]["name"]: one for one in items}

    def await_pods(self, count: int) -> dict[str, support.Manifest]:
        def all_there() -> dict[str, support.Manifest]:
            pods = self.get("pods", "--selector=app.kubernetes.io/component=node")
            return pods if set(pods) == {f"jangada-{ordinal}" for ordinal in range(count)} else {}
        return wait_for(all_there, f"there are {count} pods")

    def test_pods_come_in_parallel_and_no_volume_goes_with_them(self) -> None:
        self.use_namespace("open")
        self.install(OPEN)
        first = self.await_pods(3)
        wait_for(lambda: self.get("poddisruptionbudgets")["jangada"]["status"]["desiredHealthy"] == 2,
                 "the budget counts")
        self.install({**OPEN, "replicas": 5})
        revisions = {pod["metadata"]["labels"]["controller-revision-hash"]
                     for pod in [*first.values(), *self.await_pods(5).values()]}
        self.assertEqual(len(revisions), 1, "growing restarts no pod")
        self.install({**OPEN, "replicas": 3})
        self.await_pods(3)
        run("helm", "uninstall", "jangada", self.namespace)
        wait_for(lambda: not self.get("pods"), "the pods are gone")
        claims = self.get("persistentvolumeclaims")
        self.assertEqual(set(claims), {f"data-jangada-{ordinal}" for ordinal in range(5)})
        for claim in claims.values():
            self.assertFalse({"ownerReferences", "deletionTimestamp"} & set(claim["metadata"]))

    def test_a_pod_gets_the_zone_of_its_machine_as_the_label_that_its_rack_comes_from(self) -> None:
        self.use_namespace("zones")
        self.install({**OPEN, "external": {"type": "NodePort", "host": "192.0.2.1"}})
        self.await_pods(3)
        kubectl("create", "--raw=/api/v1/namespaces/zones/pods/jangada-0/binding", manifest={
            "apiVersion": "v1", "kind": "Binding", "metadata": {"name": "jangada-0"},
            "target": {"kind": "Node", "name": "machine"}})
        self.assertEqual(self.get("pods")["jangada-0"]["metadata"]["labels"][ZONE], "zone-b")

    def test_every_feature_installs_and_upgrades_and_the_init_container_finds_the_zone(self) -> None:
        self.use_namespace("closed")
        self.install(EVERYTHING)
        (init,) = self.await_pods(3)["jangada-0"]["spec"]["initContainers"]
        wait_for(lambda: self.get("pods", "--selector=app.kubernetes.io/component=first-user"), "the Job has a pod")
        self.install({**EVERYTHING, "image": {"tag": "next"}})
        self.assertEqual(len(self.get("jobs")), 1)

        token = kubectl("create", "token", "jangada", self.namespace).strip()
        write_kubeconfig(self.folder / "pod", self.folder / "crt", token)
        run(*init["command"], env={**os.environ, "KUBECONFIG": str(self.folder / "pod"), "MACHINE": "machine",
                                   "ZONE_FILE": str(self.folder / "zone")})
        self.assertEqual((self.folder / "zone").read_text(), "zone-b")


if __name__ == "__main__":
    support.main()
