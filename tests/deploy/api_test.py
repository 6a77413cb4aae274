"""The chart in a real API server with Kubernetes' own controllers. There is no kubelet, so every pod stays pending."""

import os

from tests.deploy import support
from tests.deploy.control_plane import ZONE, ControlPlaneCase, kubectl, write_kubeconfig
from tests.deploy.support import EVERYTHING, OPEN, RELEASED_CHART, RELEASED_VALUES, wait_for
from tests.packages.support import run


class ApiTest(ControlPlaneCase):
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

    def test_the_released_chart_upgrades_with_its_own_values_and_its_pods_stay(self) -> None:
        for number, flag in enumerate(["--reuse-values", "--reset-then-reuse-values"]):
            self.use_namespace(f"released-{number}")
            self.install({**RELEASED_VALUES, "image": {"tag": "same"}}, chart=RELEASED_CHART)
            self.await_pods(3)
            before = self.get("statefulsets")["jangada"]["spec"]["template"]
            self.install({}, flag)
            self.assertEqual(self.get("statefulsets")["jangada"]["spec"]["template"], before)
            self.install({"networkPolicy": {"enabled": True}, "prometheusRule": {"enabled": True},
                          "rollout": {"admissionPolicy": True}}, flag)
            self.assertEqual(len(self.get("networkpolicies")), 1)
            run("helm", "uninstall", "jangada", self.namespace)

    def test_the_notes_warn_of_fewer_than_three_nodes(self) -> None:
        self.use_namespace("growing")
        advice = "Fewer than three nodes survive no failure"
        self.assertEqual([advice in self.install({**OPEN, "replicas": count}) for count in (1, 3, 5)],
                         [True, False, False])


if __name__ == "__main__":
    support.main()
