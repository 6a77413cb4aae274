"""No upgrade stops a second pod while one is down. The StatefulSet's controller is real; the tests play the kubelet."""

import json

from tests.deploy import support
from tests.deploy.control_plane import ControlPlaneCase, kubectl
from tests.deploy.support import CHART, OPEN, RELEASED_CHART, wait_for
from tests.packages.support import run

NEXT = {**OPEN, "image": {"tag": "next"}}
POLICY = {"rollout": {"admissionPolicy": True}}
REFUSAL = "is not ready, and this change would stop another"


class RolloutTest(ControlPlaneCase):
    def setUp(self) -> None:
        self.use_namespace(self._testMethodName[5:65].replace("_", "-").strip("-"))

    def stateful_set(self) -> support.Manifest:
        """Once the controller has acted on its latest change."""
        def observed() -> support.Manifest:
            one = self.get("statefulsets")["jangada"]
            return one if one["status"].get("observedGeneration") == one["metadata"]["generation"] else {}
        return dict(wait_for(observed, "the controller has seen the change"))

    def tags(self) -> list[str]:
        self.stateful_set()
        return [pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in self.await_pods(3).values()]

    def uids(self) -> list[str]:
        self.stateful_set()
        return [pod["metadata"]["uid"] for pod in self.await_pods(3).values()]

    def mark(self, *ordinals: int, ready: bool = True) -> None:
        """The change is dated long ago, so that minReadySeconds have passed."""
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": "2000-01-01T00:00:00Z"}
        for ordinal in ordinals:
            kubectl("patch", "pod", f"jangada-{ordinal}", self.namespace, "--subresource=status",
                    "--patch", json.dumps({"status": {"phase": "Running", "conditions": [condition]}}))

    def await_ready(self, count: int) -> None:
        wait_for(lambda: self.stateful_set()["status"].get("readyReplicas", 0) == count, f"{count} pods are ready")

    def make_ready(self, *down: int) -> list[str]:
        self.await_pods(3)
        self.mark(*{0, 1, 2} - set(down))
        self.await_ready(3 - len(down))
        return self.uids()

    def await_replaced(self, ordinal: int, tag: str = "next") -> None:
        wait_for(lambda: self.tags()[ordinal] == tag, f"pod {ordinal} has the image {tag}", 60)

    def roll(self, *ordinals: int, tag: str = "next") -> None:
        for ordinal in ordinals:
            self.await_replaced(ordinal, tag)
            self.mark(ordinal)

    def apply(self, values: support.Manifest, *flags: str) -> None:
        """As Argo CD does it: the chart is rendered without a look at the cluster."""
        text = run("helm", "template", "jangada", CHART, self.namespace, "--values", "-", input=json.dumps(values))
        run("kubectl", "apply", "--filename", "-", *flags, input=text)

    def await_policy(self) -> None:
        def refuses() -> bool:
            try:
                self.apply(NEXT | POLICY, "--dry-run=server")
            except AssertionError as error:
                return REFUSAL in str(error)
            return False
        wait_for(refuses, "the policy is in force", 60)

    def test_an_upgrade_of_the_released_chart_is_held_while_a_pod_is_down_and_goes_on_when_repeated(self) -> None:
        self.install(OPEN, chart=RELEASED_CHART)
        before = self.make_ready(0)
        for _ in range(2):
            notes = self.install(NEXT, "--reuse-values")
            self.assertEqual(self.uids(), before)
            self.assertIn("these pods are not ready: jangada-0\n", notes)
        self.mark(0)
        self.assertNotIn("HELD", self.install(NEXT, "--reuse-values"))
        self.roll(2, 1, 0)

    def test_a_held_upgrade_mends_the_pods_that_are_deleted(self) -> None:
        self.install(OPEN)
        before = self.make_ready(0, 1)
        self.assertIn("delete pod jangada-0 jangada-1\n", self.install(NEXT))
        self.stateful_set()
        kubectl("delete", "pod", "jangada-0", "jangada-1", self.namespace)
        self.roll(0, 1)
        self.assertEqual(self.uids()[2], before[2])
        self.install(NEXT)
        self.roll(2)

    def test_a_wrong_image_in_the_first_pod_is_corrected_without_a_hold_or_a_refusal(self) -> None:
        self.install(OPEN | POLICY)
        self.await_pods(3)
        self.await_policy()
        self.make_ready()
        self.install({**OPEN, **POLICY, "image": {"tag": "wrong"}})
        self.await_replaced(2, "wrong")
        wait_for(lambda: self.stateful_set()["status"].get("updatedReplicas") == 1, "the controller counts it")
        self.install(NEXT | POLICY)
        self.roll(2, 1, 0)

    def test_a_change_that_restarts_no_pod_is_not_held_and_a_forced_one_is_not_either(self) -> None:
        self.install(OPEN | POLICY)
        self.make_ready(0)
        self.await_policy()
        self.assertNotIn("HELD", self.install({**OPEN, **POLICY, "networkPolicy": {"enabled": True}}))
        self.install({**NEXT, "rollout": {"admissionPolicy": True, "strategy": "RollingUpdate"}})
        self.roll(2, 1, 0)

    def test_without_helm_the_policy_refuses_and_names_a_way_out(self) -> None:
        self.apply(OPEN | POLICY)
        before = self.make_ready(0)
        self.await_policy()
        with self.assertRaisesRegex(AssertionError, REFUSAL + ".*rollout.strategy=OnDelete"):
            self.apply(NEXT | POLICY)
        with self.assertRaisesRegex(AssertionError, REFUSAL):
            kubectl("rollout", "restart", "statefulset/jangada", self.namespace)
        self.apply({**NEXT, "rollout": {"admissionPolicy": True, "strategy": "OnDelete"}})
        self.assertEqual(self.uids(), before)
        kubectl("delete", "pod", "jangada-0", self.namespace)
        self.await_replaced(0)
        with self.assertRaisesRegex(AssertionError, REFUSAL):
            self.apply(NEXT | POLICY)
        self.mark(0)
        self.await_ready(3)
        self.apply(NEXT | POLICY)
        self.roll(2, 1)

    def test_the_policy_pauses_a_rollout_during_which_a_pod_fails_and_lets_the_cluster_shrink(self) -> None:
        self.install(OPEN | POLICY)
        self.await_pods(3)
        self.await_policy()
        before = self.make_ready()
        self.install(NEXT | POLICY)
        self.await_replaced(2)
        self.mark(0, ready=False)
        self.mark(2)
        wait_for(lambda: "The rollout waits until jangada-0 is ready." in kubectl("get", "events", self.namespace),
                 "an event says why the rollout waits", 60)
        self.assertEqual(self.uids()[:2], before[:2])
        self.mark(0)
        self.roll(1, 0)
        self.mark(0, ready=False)
        self.install({**NEXT, **POLICY, "replicas": 2})
        self.await_pods(2)


if __name__ == "__main__":
    support.main()
