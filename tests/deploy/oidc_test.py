"""The value `oidc`: the real server reads what the chart renders, and admits the service accounts of a real API server.

The test plays the kubelet: it writes the pod's volumes into a folder, and starts the server with those paths.
"""

import base64
import json
import pathlib
import subprocess
from typing import Any

import yaml

from tests.deploy import support
from tests.deploy.control_plane import SERVER, ControlPlaneCase, kubectl
from tests.deploy.support import OIDC, Manifest, render, wait_for
from tests.packages.support import BIN, run

CLOSED = {"tls": {"secret": "tls"}, "replicas": 1}
API_SERVER = "https://kubernetes.default.svc"


class OidcTest(ControlPlaneCase):
    def setUp(self) -> None:
        self.root = support.new_folder(self)
        self.use_namespace(self.root.name.replace("_", "0") + "0")
        run(BIN / "jangada", "cert", "create", self.root / "certs", "--node", "1=127.0.0.1")
        kubectl("create", "secret", "generic", "tls", self.namespace, f"--from-file={self.root / 'certs' / 'node-1'}")

    def files_of(self, source: Manifest, account: str) -> dict[str, bytes]:
        """Of a volume, or of one source of a projected volume."""
        if "projected" in source:
            return {path: data for one in source["projected"]["sources"]
                    for path, data in self.files_of(one, account).items()}
        if "serviceAccountToken" in source:
            return {source["serviceAccountToken"]["path"]: kubectl("create", "token", account, self.namespace).encode()}
        kind = "secret" if "secret" in source else "configMap"
        named = source[kind]
        data = self.get(kind)[named.get("name") or named["secretName"]]["data"]
        paths = {one["path"]: one["key"] for one in named.get("items", [])} or {key: key for key in data}
        return {path: base64.b64decode(data[key]) if kind == "secret" else data[key].encode()
                for path, key in paths.items()}

    def server(self, oidc: dict[str, Any]) -> list[str]:
        """Installs the chart, and gives the command of its node."""
        self.install({**CLOSED, "oidc": oidc})
        pod = self.await_pods(1)["jangada-0"]["spec"]
        self.assertFalse(pod["automountServiceAccountToken"])
        volumes = {one["name"]: one for one in pod["volumes"] if "persistentVolumeClaim" not in one}
        for mount in pod["containers"][0]["volumeMounts"]:
            files = self.files_of(volumes[mount["name"]], pod["serviceAccountName"]) if mount["name"] in volumes else {}
            for path, data in files.items():
                file = self.root / mount["mountPath"].lstrip("/") / path
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(data)
        config = self.root / "etc" / "jangada" / "jangada.yaml"
        text = config.read_text().replace(" /etc/", f" {self.root}/etc/")
        config.write_text(text.replace(f"{API_SERVER}/", f"{SERVER}/"))
        local = [f"{name}.{kind}=127.0.0.1:{port}" for name, port in {"peer": 6092, "grpc": 7092, "http": 8092}.items()
                 for kind in ("listen", "advertised")]
        local += [f"data_dir={self.root}/data", "cluster.seed_nodes=1@127.0.0.1:6092"]
        return [str(BIN / "jangada-server"), f"--config={config}", *(f"--set={one}" for one in local)]

    def create(self, kind: str, name: str, key: str, text: str) -> None:
        kubectl("create", *kind.split(), name, self.namespace, f"--from-literal={key}={text}")

    def publish_root_authority(self) -> None:
        """As a controller does in each namespace."""
        self.create("configmap", "kube-root-ca.crt", "ca.crt", (self.folder / "crt").read_text())

    def test_the_server_reads_each_value_as_it_is_meant(self) -> None:
        self.publish_root_authority()
        self.create("configmap", "company", "root.pem", "an authority")
        self.create("configmap", "partner", "keys.json", "some keys")
        self.create("secret generic", "asker", "token", "a token")
        self.create("secret generic", "console", "client-secret", "a secret")
        read = yaml.load(run(*self.server(OIDC), "--print-config"), yaml.BaseLoader)
        options = {name.removeprefix("oidc."): value for name, value in read.items() if name.startswith("oidc.")}
        partner, accounts = yaml.load(options.pop("more_issuers"), yaml.BaseLoader)
        for issuer in (options, partner):
            issuer.update({name: pathlib.Path(path).read_text() for name, path in issuer.items()
                           if name.endswith("_file") and path})
        self.assertEqual(options, {
            "issuer": OIDC["issuer"], "audience": "jangada;api://jangada", "principal_claim": "preferred_username",
            "groups_claim": "realm_access.roles", "prefix": "staff:", "keys_url": OIDC["keysUrl"], "keys_file": "",
            "ca_file": "an authority", "bearer_token_file": "a token", "keys_refresh_ms": "86400000",
            "scopes": "openid profile", "cli_client_id": "0123", "console_client_id": "console",
            "console_client_secret_file": "a secret", "console_url": OIDC["console"]["url"]})
        self.assertEqual(partner, {"issuer": "https://partner.example.com", "audience": "logs", "groups_claim": "",
                                   "prefix": "partner:", "keys_file": "some keys"})
        self.assertEqual((accounts["issuer"], accounts["prefix"]), (f"{API_SERVER}.cluster.local", "k8s:"))

    def test_a_service_account_logs_in_with_a_token_for_the_audience(self) -> None:
        self.publish_root_authority()
        node = self.enterContext(subprocess.Popen(self.server({"serviceAccounts": {"enabled": True, "issuer": SERVER}}),
                                                  stderr=subprocess.DEVNULL))
        self.addCleanup(node.kill)
        kubectl("create", "serviceaccount", "billing", self.namespace)

        def whoami(*audience: str) -> subprocess.CompletedProcess[str]:
            (self.root / "token").write_text(kubectl("create", "token", "billing", self.namespace, *audience))
            return subprocess.run([BIN / "jangada", "whoami", "--tls-ca", self.root / "certs" / "ca.crt", "-o", "json",
                                   "--token-file", self.root / "token"], capture_output=True, text=True, timeout=120)

        answer = wait_for(lambda: whoami("--audience=jangada").stdout, "the node admits the account", 60)
        namespace = self.namespace.partition("=")[2]
        self.assertEqual(json.loads(answer)["principal"], f"User:k8s:system:serviceaccount:{namespace}:billing")
        refused = whoami()
        self.assertIn("audience", refused.stdout + refused.stderr)
        self.assertNotEqual(refused.returncode, 0)

    def test_without_an_issuer_nothing_is_added(self) -> None:
        self.assertNotIn("oidc", json.dumps(list(render(CLOSED).values())))
        self.assertEqual(render({**CLOSED, "oidc": None}), render(CLOSED))


if __name__ == "__main__":
    support.main()
