"""An option of the whole cluster and the settings of a topic stay as they were set."""

from tests.lived_in.feature import Feature, expect_equal
from tests.lived_in.history import Record

OPTION, VALUE = "kafka.auto_create_topics", "false"
TOPIC = "shop.configured"
SETTINGS = {"retention.ms": "-1", "max.message.bytes": "50000"}


class Settings(Feature):
    def build(self) -> None:
        self.cluster.do("config", "set", f"{OPTION}={VALUE}")
        self.cluster.create_topic(TOPIC, 1, "retention.bytes=1000000")
        self.cluster.do("topic", "alter", TOPIC, "--reset", "retention.bytes",
                        *(f"--set={key}={value}" for key, value in SETTINGS.items()))

    def check(self, stored: list[Record]) -> None:
        for node in self.cluster.members:
            options = {one["key"]: one["value"] for one in self.cluster.json("config", "list", node=node)["options"]}
            expect_equal(options[OPTION], VALUE, f"{OPTION} at node {node}")
        expect_equal(self.cluster.json("topic", "describe", TOPIC)["configs"], SETTINGS, f"the settings of {TOPIC}")
