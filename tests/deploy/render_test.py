"""The chart and the compose file as text: their own tools accept them, and wrong values get a sentence."""

import json
import os
import re
import unittest

import kubernetes_validate
import yaml

from tests.deploy import support
from tests.deploy.support import CHART, EVERYTHING, OPEN, render
from tests.packages.support import ROOT, run

VARIANTS = [OPEN, EVERYTHING, {"tls": {"secret": "tls"}, "external": {"type": "NodePort", "host": "192.0.2.1"}},
            {**OPEN, "replicas": 1, "console": {"passwordSecret": "console"}, "podSecurityContext": None},
            {**EVERYTHING, "apply": {"file": "topics:\n  events:\n"}}]
OF_OPERATORS = {"Certificate", "ServiceMonitor", "PrometheusRule"}  # Kubernetes has no schema of them


def pod_template(values: dict) -> support.Manifest:
    return render(values)["StatefulSet", "jangada"]["spec"]["template"]


def with_oidc(**changes: object) -> dict:
    return {**EVERYTHING, "oidc": support.OIDC | changes}


def with_bucket(**changes: object) -> dict:
    return {**OPEN, "objectStorage": support.BUCKET | changes}


class RenderTest(unittest.TestCase):
    def test_the_chart_passes_helm_lint(self) -> None:
        for values in [{}, *VARIANTS]:
            run("helm", "lint", "--strict", CHART, "--values", "-", input=json.dumps(values))

    def test_its_objects_fit_the_schemas_of_the_oldest_and_the_newest_kubernetes(self) -> None:
        versions = sorted(kubernetes_validate.utils.all_versions(), key=lambda text: [int(n) for n in text.split(".")])
        for values in VARIANTS:
            for (kind, name), manifest in render(values).items():
                oldest = "1.30" if kind.startswith("ValidatingAdmissionPolicy") else versions[0]
                for version in (oldest, versions[-1]) if kind not in OF_OPERATORS else ():
                    with self.subTest(kind=kind, name=name, version=version):
                        kubernetes_validate.validate(manifest, version, strict=True)

    def test_the_schema_knows_every_value(self) -> None:
        schema = json.loads((CHART / "values.schema.json").read_text())["properties"]
        self.assertEqual(set(schema) - {"global"}, set(yaml.safe_load((CHART / "values.yaml").read_text())))

    def test_wrong_values_are_refused_by_name(self) -> None:
        for values, sentence in [
                ({}, "allowAnonymous=true"),
                ({**OPEN, "replica": 5}, "replica"),
                ({**OPEN, "replicas": 0}, "replicas"),
                ({**OPEN, "config": {"kafka": {"default": {"partitions": 3}}}}, "kafka.default needs a value"),
                ({**OPEN, "config": {"log": {"level": "warn"}, "log.level": "info"}}, "has log.level twice"),
                ({**OPEN, "config": {"node": {"id": 1}}}, "sets node.id itself"),
                ({**OPEN, "config": {"tls.http_mode": True}}, "Write required"),
                ({**OPEN, "config": {"kafka.listen": 9092}}, "kafka.listen as host:port"),
                ({**OPEN, "config": {"security.authentication": True}}, "add security.acls"),
                ({**OPEN, "image": {"tag": 1.10}}, "put it in quotes"),
                ({**OPEN, "image": {"digest": "abc"}}, "digest"),
                ({**OPEN, "extraEnv": [{"name": "JANGADA_SET_NODE_ID", "value": "1"}]}, "sets node.id itself"),
                ({**OPEN, "extraEnv": [{"name": "JANGADA_SET_TLS_MODE", "value": "off"}]}, "set it in config"),
                ({**OPEN, "objectStorage": {"credentials": {"secret": "keys"}}}, "needs objectStorage.url"),
                (with_bucket(url="https://s3.example.com/backups"), "as s3://BUCKET"),
                (with_bucket(url="s3://id:key@backups"), "as s3://BUCKET"),
                (with_bucket(endpoint="https://id:key@s3.example.com"), "without a path or a password"),
                (with_bucket(credentials={"secret": "keys"}), "not both"),
                (with_bucket(credentials={"configMap": "keys"}), "configMap"),
                (with_bucket() | {"config": {"object_storage.region": "a"}}, "sets object_storage.region"),
                (with_bucket() | {"extraEnv": [{"name": "AWS_ACCESS_KEY_ID", "value": "a"}]}, "take the place of"),
                ({**OPEN, "networkPolicy": {"clients": [{"matchLabels": {}}]}}, "matchLabels"),
                ({**OPEN, "prometheusRule": {"enabled": True}}, "serviceMonitor.enabled=true"),
                ({**EVERYTHING, "prometheusRule": {"enabled": True, "disabled": ["Typo"]}}, "no alert Typo"),
                ({**OPEN, "config": {"cluster.seed_nodes": "1@a:1"}}, "sets cluster.seed_nodes itself"),
                ({**OPEN, "firstUser": {"passwordSecret": "admin"}}, "needs a closed cluster"),
                ({**OPEN, "oidc": {"serviceAccounts": {"enabled": True}}}, "oidc needs a closed cluster"),
                (with_oidc(issuer=""), "oidc.audience needs oidc.issuer"),
                (with_oidc(audience=[]), "Set oidc.audience"),
                (with_oidc(prefix="staff"), "prefix"),
                (with_oidc(prefix="k8s:"), "two issuers have the prefix k8s:"),
                (with_oidc(moreIssuers=[{"issuer": "https://example.com", "audience": "a"}]), "prefix"),
                (with_oidc(ca={"secret": "a", "configMap": "b"}), "oidc/ca"),
                (with_oidc(bearerToken={"configMap": "open"}), "configMap"),
                (with_oidc(console={"url": "https://example.com"}), "Set oidc.console.clientId"),
                ({**EVERYTHING, "config": {"oidc": {"issuer": "https://example.com"}}}, "remove it from config"),
                ({**OPEN, "external": {"type": "NodePort"}}, "Set external.host"),
                ({**OPEN, "external": {"type": "LoadBalancer", "host": "example.com"}}, "put {pod} into")]:
            with self.subTest(values), self.assertRaisesRegex(AssertionError, "(?s)exit 1.*" + re.escape(sentence)):
                render(values)

    def test_options_restart_the_pods_and_growth_does_not(self) -> None:
        for values in VARIANTS:
            self.assertEqual(pod_template(values), pod_template({**values, "replicas": 7}))
        self.assertNotEqual(pod_template(OPEN), pod_template({**OPEN, "config": {"shards": 2}}))

    def test_a_large_number_stays_an_integer(self) -> None:
        options = render(EVERYTHING)["ConfigMap", "jangada"]["data"]["jangada.yaml"]
        self.assertIn("storage.cache_bytes: 268435456\n", options)

    def test_the_longest_release_name_makes_valid_names(self) -> None:
        objects = render({**EVERYTHING, "replicas": 99}, "r" * 53)
        names = [name for kind, name in objects if not kind.startswith(("Cluster", "Validating"))]
        self.assertLessEqual(max(map(len, names)), 63)

    def test_the_monitor_selects_one_service_with_all_pods(self) -> None:
        objects = render(EVERYTHING)
        wanted = objects["ServiceMonitor", "jangada"]["spec"]["selector"]["matchLabels"].items()
        self.assertEqual([name for (kind, name), one in objects.items()
                          if kind == "Service" and wanted <= one["metadata"]["labels"].items()], ["jangada-nodes"])

    def test_both_compose_files_build_the_image_once_from_the_root_of_the_checkout(self) -> None:
        for file in ("compose.yaml", "deploy/compose.yaml"):
            services = support.render_compose(file=file)["services"].values()
            self.assertEqual([service["build"] for service in services if "build" in service],
                             [{"context": str(ROOT), "dockerfile": "Dockerfile"}])

    def test_the_compose_file_gives_a_bucket_s_keys_in_a_file_and_has_no_bucket_by_default(self) -> None:
        for service in support.render_compose()["services"].values():
            values = {value for name, value in service["environment"].items() if "OBJECT_STORAGE" in name}
            self.assertEqual(values, {""})
        project = support.render_compose(JANGADA_BUCKET_URL="s3://backups", JANGADA_BUCKET_ACCESS_KEY_ID="id",
                                         JANGADA_BUCKET_SECRET_ACCESS_KEY="se/cret")
        for service in project["services"].values():
            variables = service["environment"]
            self.assertEqual(variables["JANGADA_SET_OBJECT_STORAGE_URL"], "s3://backups")
            self.assertNotIn("se/cret", json.dumps(variables))
            files = {one["target"]: project["configs"][one["source"]]["content"] for one in service["configs"]}
            self.assertEqual(files[variables["JANGADA_SET_OBJECT_STORAGE_CREDENTIALS_FILE"]],
                             "[default]\naws_access_key_id = id\naws_secret_access_key = se/cret\n")

    def test_only_the_service_that_builds_the_image_may_pull_it(self) -> None:
        for service in support.render_compose()["services"].values():
            self.assertEqual(service.get("pull_policy"), None if "build" in service else "never")

    def test_a_new_password_or_key_changes_the_hash_by_which_compose_recreates_each_node(self) -> None:
        for variable in ("JANGADA_CONSOLE_PASSWORD", "JANGADA_BUCKET_ACCESS_KEY_ID"):
            hashes = {line for value in ("the-first-value", "the-second-value")
                      for line in run("docker-compose", "--file", ROOT / "compose.yaml", "config", "--hash=*",
                                      env={**os.environ, variable: value}).splitlines()}
            self.assertEqual(len(hashes), 6, variable)

    def test_chart_and_compose_file_name_this_version(self) -> None:
        version = re.search(r"project\(jangada VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())[1]
        images = {service["image"] for service in support.render_compose()["services"].values()}
        images.add(pod_template(OPEN)["spec"]["containers"][0]["image"])
        self.assertEqual(images, {f"localhost/jangada:{version}"})


if __name__ == "__main__":
    support.main()
