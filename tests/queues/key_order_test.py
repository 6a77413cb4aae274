"""A queue keeps each key's order on real nodes, for librdkafka, both of our libraries and `jangada queue work`."""

import pathlib
import sys
import unittest

from tests.fixture.local_cluster import BIN, Cluster
from tests.interop import interop, ordered_queue, queues

HERE = pathlib.Path(__file__).parent


class KeyOrderTest(unittest.TestCase):
    def test_all_kinds_of_workers_keep_the_order_through_kills_and_a_rolling_restart(self):
        programs = {"confluent-kafka": [sys.executable, HERE.parent / "interop/clients/confluent-kafka/client.py"],
                    "c++": [BIN / "journal_worker"],
                    "shell": [HERE / "shell_worker.sh", BIN / "jangada"],
                    **queues.own_workers()}
        with Cluster(settings=["groups.partitions=1"]) as cluster:
            summary = ordered_queue.play(interop.Stage(cluster, None), programs, "ordered")
        self.assertIn("accepted", summary)


if __name__ == "__main__":
    unittest.main()
