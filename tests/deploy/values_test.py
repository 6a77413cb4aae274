"""What the chart makes of its values as people write them: in a file, with --set, in a chart that depends on it."""

import hashlib
import json
import re
import shutil
import unittest
from typing import Any

import yaml

from tests.deploy import support
from tests.deploy.support import APPLICATIONS, CHART, DIGEST, EVERYTHING, FAST_MACHINES, OPEN, RELEASE, Manifest, render
from tests.packages.support import run
from tests.server.monitoring import alerts_test as alerts

Objects = dict[tuple[str, str], Manifest]
CLOSED = {"tls": {"secret": "tls"}, "firstUser": {"passwordSecret": "admin"}}


def options(objects: Objects) -> dict[str, Any]:
    return dict(yaml.safe_load(objects["ConfigMap", "jangada"]["data"]["jangada.yaml"]))


def pod(objects: Objects, kind: str = "StatefulSet") -> Manifest:
    (found,) = (one for (its_kind, _), one in objects.items() if its_kind == kind)
    return dict(found["spec"]["template"]["spec"])


class ValuesTest(unittest.TestCase):
    def test_values_of_the_released_chart_give_the_same_objects(self) -> None:
        for values in (OPEN, support.RELEASED_VALUES, {**CLOSED, "config": {"security.super_users": "User:admin"}},
                       {"tls": {"secret": "tls"}, "config": {"tls.http_mode": "off", "console.enabled": False}}):
            values = {**values, "image": {"tag": "same"}}
            self.assertEqual(render(values), render(values, chart=support.RELEASED_CHART))

    def test_every_release_with_authentication_has_chosen_its_acls(self) -> None:
        transition = {**OPEN, "tls": {"secret": "tls"}, "config": {"security.authentication": True}}
        cases: list[tuple[dict[str, Any], bool | None]] = [
            (CLOSED, True), ({**CLOSED, "config": {"security.acls": False}}, False),
            ({**transition, "config": {"security": {"authentication": True, "acls": False}}}, False),
            ({**transition, "extraEnv": [{"name": "JANGADA_SET_SECURITY_ACLS", "value": "true"}]}, None)]
        for values, acls in cases:
            self.assertEqual(options(render(values)).get("security.acls"), acls)

    def test_every_port_listens_on_both_families(self) -> None:
        data = json.dumps(render(EVERYTHING)["ConfigMap", "jangada"]["data"])
        self.assertEqual(set(re.findall(r"\[::\]:(\d+)", data)), {"6092", "7092", "8092", "9092", "9094"})
        self.assertNotIn("0.0.0.0", data)

    def test_the_ports_with_tls_say_so_in_every_service(self) -> None:
        every = {"peer": "tls", "grpc": "tls", "http": "https", "kafka": "tls", "kafka-external": "tls"}
        secured = support.RELEASED_VALUES
        modes_off = {"tls.http_mode": "off", "tls.kafka_mode": "off"}
        for values, plain in [(secured, set()), ({**OPEN, "external": secured["external"]}, set(every)),
                              ({**secured, "config": modes_off}, {"http", "kafka"}),
                              ({**secured, "config": {"kafka.protocol": "SASL_PLAINTEXT"}}, {"kafka"})]:
            found = {(port["targetPort"], port.get("appProtocol")) for (kind, _), one in render(values).items()
                     if kind == "Service" for port in one["spec"]["ports"]}
            self.assertEqual(found, {(port, None if port in plain else every[port]) for port in every})

    def test_a_bucket_gets_its_keys_from_a_secret_or_from_the_service_account(self) -> None:
        def mounted(objects: Objects) -> dict[str, Manifest]:
            """The source of each file of the bucket's volume, by its path in the container."""
            (mount,) = (one for one in pod(objects)["containers"][0]["volumeMounts"] if one["name"] == "bucket")
            (volume,) = (one for one in pod(objects)["volumes"] if one["name"] == "bucket")
            return {f"{mount['mountPath']}/{item['path']}": {kind: body.get("name") or body["audience"],
                                                             "key": item.get("key")}
                    for source in volume["projected"]["sources"] for kind, body in source.items()
                    for item in body.get("items", [body])}

        objects = render({**OPEN, "objectStorage": {"url": "s3://backups", "credentials": {"secret": "keys"}}})
        self.assertEqual(mounted(objects), {
            options(objects)["object_storage.credentials_file"]: {"secret": "keys", "key": "credentials"}})
        self.assertNotIn("AWS_", json.dumps(pod(objects)))

        objects = render({**OPEN, "objectStorage": support.BUCKET, "config": {"object_storage.interval_ms": 1000}})
        variables = {one["name"]: one.get("value") for one in pod(objects)["containers"][0]["env"]}
        self.assertEqual(variables["AWS_ROLE_ARN"], support.BUCKET["webIdentity"]["roleArn"])
        self.assertEqual(mounted(objects), {
            options(objects)["object_storage.ca_file"]: {"configMap": "company", "key": "root.pem"},
            variables["AWS_WEB_IDENTITY_TOKEN_FILE"]: {"serviceAccountToken": "sts.amazonaws.com", "key": None}})
        for name, value in {"interval_ms": 1000, **support.BUCKET}.items():
            if not isinstance(value, dict):
                self.assertEqual(options(objects)[f"object_storage.{name}"], value)

    def test_off_turns_tls_off_for_the_server_the_probes_and_the_monitor(self) -> None:
        for config, key in [("{tls.http_mode: off}", "tls.http_mode"), ("{tls: {http_mode: 'OFF'}}", "tls.http_mode"),
                            ("{tls.mode: off}", "tls.mode")]:
            with self.subTest(config):
                objects = render("{allowAnonymous: yes, tls: {secret: tls}, serviceMonitor: {enabled: on}, "
                                 f"config: {config}}}")
                self.assertEqual(str(options(objects)[key]).lower(), "off")
                self.assertNotIn("https", json.dumps(list(objects.values())).lower())
                self.assertEqual("JANGADA_TLS_DIR" in json.dumps(pod(objects)), key != "tls.mode")

    def test_options_may_be_nested_as_set_makes_them(self) -> None:
        self.assertEqual(render(OPEN, RELEASE, "--set", "config.kafka.default_partitions=6"),
                         render({**OPEN, "config": {"kafka.default_partitions": 6}}))

    def test_a_mirror_gets_its_source_and_reaches_the_nodes_through_the_network_policy(self) -> None:
        objects = render(EVERYTHING)
        (container,) = pod(objects, "Deployment")["containers"]
        self.assertEqual(container["command"][2:], [
            "--tls-dir=/etc/jangada-tls", "mirror", "run", "--source=/etc/jangada-source/source.properties",
            "--topics=orders,shop[.].*", "--groups=.*"])
        self.assertEqual(pod(objects, "Deployment")["volumes"][0]["secret"]["secretName"], "kafka")
        labels = objects["Deployment", "jangada-mirror"]["spec"]["template"]["metadata"]["labels"]
        self.assertIn({"ports": [{"port": 7092}], "from": [{"podSelector": {"matchLabels": labels}}]},
                      objects["NetworkPolicy", "jangada"]["spec"]["ingress"])
        command = pod(render({**OPEN, "mirror": {"sourceSecret": "kafka", "exclude": "canary", "groups": ""}}),
                      "Deployment")["containers"][0]["command"]
        self.assertEqual((command[2], *command[-2:]), ("mirror", "--exclude=canary", "--groups="))

    def test_each_file_to_apply_gets_a_job_and_only_the_confirmed_one_gets_yes(self) -> None:
        first, second = "topics:\n  events: {partitions: 3}  # <ü>\n", "topics:\n  events: {partitions: 6}\n"
        confirm = hashlib.sha256(first.encode()).hexdigest()
        jobs = set()
        for file, values, tls, yes in ((first, OPEN, [], ["--yes"]), (second, OPEN, [], []),
                                       (second, {"tls": {"secret": "tls"}}, ["--tls-dir=/etc/jangada-tls"], [])):
            objects = render({**values, "apply": {"file": file, "confirm": confirm},
                              "networkPolicy": {"enabled": True}})
            ((name, job),) = ((name, one["spec"]["template"]) for (kind, name), one in objects.items() if kind == "Job")
            jobs.add(name)
            self.assertEqual(job["spec"]["containers"][0]["command"][2:],
                             [*tls, "--timeout=10m", "apply", "/etc/jangada-apply/cluster.yaml", *yes])
            mounted = job["spec"]["volumes"][0]["configMap"]["name"]
            self.assertEqual(objects["ConfigMap", mounted]["data"], {"cluster.yaml": file})
            rule = {"ports": [{"port": 7092}], "from": [{"podSelector": {"matchLabels": job["metadata"]["labels"]}}]}
            self.assertIn(rule, objects["NetworkPolicy", "jangada"]["spec"]["ingress"])
        self.assertEqual(len(jobs), 3)

    def test_the_first_user_stays_a_super_user(self) -> None:
        for given, expected in [("User:ops", "User:admin;User:ops"), (["User:a", "User:b"], "User:admin;User:a;User:b"),
                                ("", "User:admin"), ("User:ops; User:admin", "User:ops; User:admin"),
                                ("User:administrator", "User:admin;User:administrator")]:
            objects = render({**CLOSED, "config": {"security.super_users": given}})
            self.assertEqual(options(objects)["security.super_users"], expected)

    def test_the_external_listener_stays_external(self) -> None:
        objects = render({**support.RELEASED_VALUES, "config": {"status.external_listeners": "http"}})
        self.assertEqual(options(objects)["status.external_listeners"], "EXTERNAL;http")

    def test_ports_follow_the_options(self) -> None:
        config = {f"{name}.listen": f"[::]:1{port}"
                  for name, port in {"peer": 6092, "grpc": 7092, "http": 8092, "kafka": 9092}.items()}
        objects = render({**EVERYTHING, "config": config})
        for part in (pod(objects), options(objects), objects["NetworkPolicy", "jangada"]):
            self.assertNotRegex(json.dumps(part), r"\b[6-9]092\b")

    def test_each_object_names_its_namespace(self) -> None:
        for values in (OPEN, EVERYTHING):
            for (kind, name), one in render(values, RELEASE, "--namespace=2024").items():
                self.assertEqual(one["metadata"].get("namespace"),
                                 None if kind.startswith(("Cluster", "Validating")) else "2024", f"{kind} {name}")

    def test_a_host_for_each_pod_can_be_given_with_set(self) -> None:
        flags = ["--set=external.host=__pod__.example.com", r"--set=external.annotations.example\.com/name=__pod__"]
        self.assertEqual(render(support.RELEASED_VALUES, RELEASE, *flags), render(support.RELEASED_VALUES))

    def test_a_chart_may_depend_on_it_twice_and_switch_it_off(self) -> None:
        parent = support.new_folder(self)
        shutil.copytree(CHART, parent / "charts" / "jangada")
        (parent / "Chart.yaml").write_text(json.dumps({
            "apiVersion": "v2", "name": "shop", "version": "1.0.0",
            "dependencies": [{"name": "jangada", "version": "*", "alias": alias, "condition": f"{alias}.enabled"}
                             for alias in ("first", "second", "third")]}))
        objects = render({"global": {"team": "shop"}, "first": {**EVERYTHING, "enabled": True},
                          "second": {**OPEN, "fullnameOverride": "audit"}, "third": {"enabled": False}},
                         "shop", chart=parent)
        self.assertEqual({name: one["spec"]["selector"]["matchLabels"]["app.kubernetes.io/instance"]
                          for (kind, name), one in objects.items() if kind == "StatefulSet"},
                         {"shop-jangada": "shop", "audit": "audit"})

    def test_a_digest_names_the_image_of_the_nodes_and_of_the_job(self) -> None:
        for tag, expected in [("", f"localhost/jangada@{DIGEST}"), ("1", f"localhost/jangada:1@{DIGEST}")]:
            objects = render({**CLOSED, "image": {"tag": tag, "digest": DIGEST}})
            self.assertEqual({pod(objects, kind)["containers"][0]["image"] for kind in ("StatefulSet", "Job")},
                             {expected})

    def test_further_variables_are_text(self) -> None:
        secret = {"name": "C", "valueFrom": {"secretKeyRef": {"name": "secret", "key": "key"}}}
        objects = render({**OPEN, "extraEnv": [{"name": "A", "value": 268435456}, {"name": "B", "value": False},
                                               secret]})
        self.assertEqual(pod(objects)["containers"][0]["env"][-3:],
                         [{"name": "A", "value": "268435456"}, {"name": "B", "value": "false"}, secret])

    def test_affinity_adds_to_the_spreading(self) -> None:
        key = "requiredDuringSchedulingIgnoredDuringExecution"
        away = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "database"}}}
        objects = render({**EVERYTHING, "affinity": {"nodeAffinity": FAST_MACHINES, "podAntiAffinity": {key: [away]}}})
        spreading = pod(render(support.RELEASED_VALUES))["affinity"]["podAntiAffinity"][key]
        self.assertEqual(pod(objects)["affinity"],
                         {"nodeAffinity": FAST_MACHINES, "podAntiAffinity": {key: [away, *spreading]}})
        self.assertEqual(pod(objects, "Job")["affinity"], {"nodeAffinity": FAST_MACHINES})

    def test_the_network_policy_admits_each_caller_to_its_ports(self) -> None:
        scrapers, outside = [{"podSelector": {"matchLabels": {"app": "prometheus"}}}], [{"ipBlock": {"cidr": "::/0"}}]
        objects = render({**EVERYTHING, "podLabels": {}, "networkPolicy": {
            "enabled": True, "clients": APPLICATIONS, "http": scrapers, "external": outside}})
        nodes, job = ([{"podSelector": {"matchLabels": one["spec"]["template"]["metadata"]["labels"]}}]
                      for wanted in ("StatefulSet", "Job") for (kind, _), one in objects.items() if kind == wanted)

        def rules(objects: Objects) -> list[tuple[object, list[int]]]:
            return [(rule.get("from"), [one["port"] for one in rule.get("ports", [])])
                    for rule in objects["NetworkPolicy", "jangada"]["spec"]["ingress"]]
        mirror = [{"podSelector": objects["Deployment", "jangada-mirror"]["spec"]["selector"]}]
        self.assertEqual(rules(objects), [(nodes, []), (job, [7092]), (mirror, [7092]), (APPLICATIONS, [7092, 9092]),
                                          (scrapers, [8092]), (outside, [7092, 9094])])
        self.assertEqual(rules(render({**OPEN, "networkPolicy": {"enabled": True}})),
                         [(nodes, []), (None, [7092, 9092]), (None, [8092])])

    def test_the_rules_of_a_release_report_its_own_cluster_alone_even_if_it_never_answered(self) -> None:
        folder = support.new_folder(self)
        (folder / "rules.yml").write_text(json.dumps(render(EVERYTHING)["PrometheusRule", "jangada"]["spec"]))
        broken = [one for label in ("namespace", "service") for one in alerts.series_of(
            alerts.OURS | {label: "other"}, [changes for _, changes, _ in alerts.INCIDENTS])]
        ours = alerts.series_of(alerts.OURS, [alerts.GONE, alerts.MISSES_ONE | {"jangada_disk_free_bytes": "200-1x30"},
                                              alerts.MISSES_ONE | {"jangada_partitions_read_only": alerts.ONE}])
        tests = [alerts.fire(broken, [("ClusterDown", alerts.OURS)]),
                 alerts.fire(ours, [(one, alerts.OURS) for one in ("NodeDown", "DiskFillingUp", "PartitionsReadOnly")])]
        (folder / "tests.yml").write_text(json.dumps({"rule_files": ["rules.yml"], "tests": tests}))
        run("promtool", "test", "rules", folder / "tests.yml")

    def test_alerts_can_be_labelled_and_left_out(self) -> None:
        objects = render({**EVERYTHING, "prometheusRule": {"enabled": True, "alertLabels": {"team": "logs"},
                                                           "disabled": ["JangadaDiskSlow"]}})
        (group,) = objects["PrometheusRule", "jangada"]["spec"]["groups"]
        labels = {rule["alert"]: rule["labels"] for rule in group["rules"]}
        self.assertNotIn("JangadaDiskSlow", labels)
        self.assertEqual(labels["JangadaClusterDown"], {"severity": "critical", "team": "logs"})


if __name__ == "__main__":
    support.main()
