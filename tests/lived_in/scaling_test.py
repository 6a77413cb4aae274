"""The procedures of docs/operate/scaling.md, on the lived-in cluster."""

from tests.fixture.local_cluster import wait_until
from tests.lived_in.client_thread import PATIENCE
from tests.lived_in.features.compaction import PRICES
from tests.lived_in.features.open_transactions import BOOKINGS, SEATS
from tests.lived_in.features.trash import TRASHED
from tests.lived_in.features.trimming import EMPTIED, TRIMMED
from tests.lived_in.procedures import ProcedureCase, add_node, remove_node, replica_counts

# The cluster has ten ports for each listener: node n moves between the nth and the (n + 4)th.
MOVE = 4


class ScalingTest(ProcedureCase):
    def undo_a_move_to_a_dead_node(self, node):
        cluster = self.cluster

        def moves_there():
            """A move is refused once the controller has noticed that the node hangs."""
            cluster.resume(node)
            cluster.do("wait", "--ready")
            cluster.pause(node)
            return cluster.run_as(cluster.admin, "partition", "move", SEATS, "0", "--replicas", f"{node},1,2",
                                  "--yes", node=1).returncode == 0
        wait_until(moves_there, PATIENCE, "a move to begin")
        cluster.kill(node)
        cluster.await_progress()
        cluster.do("partition", "move", SEATS, "0", "--replicas", "3,1,2", "--wait")
        self.assertCountEqual(cluster.json("partition", "list", SEATS)["partitions"][0]["voters"], [1, 2, 3])
        cluster.start(node)
        cluster.do("wait", "--ready")

    def test_add_a_node_move_partitions_balance_and_remove_it(self):
        cluster = self.cluster
        add_node(cluster, 4)
        cluster.do("wait", "--ready")
        self.undo_a_move_to_a_dead_node(4)
        for topic in (PRICES, SEATS, BOOKINGS, TRIMMED, EMPTIED, "__transaction_state", "__consumer_offsets"):
            cluster.do("partition", "move", topic, "0", "--replicas", "4,1,2", "--wait")
            cluster.do("partition", "transfer-leader", topic, "0", "4")
        cluster.check()  # reads the new copies
        cluster.do("cluster", "balance")
        remove_node(cluster, 4)
        cluster.await_caught_up()
        self.assertEqual(replica_counts(cluster), {3})

    def test_shrink_to_one_node_and_grow_to_three(self):
        cluster = self.cluster
        cluster.do("topic", "undelete", TRASHED)  # or it keeps three replicas, and the removal names it
        cluster.do("topic", "alter", "--all", "--replicas", "1")
        for node in (3, 2):
            remove_node(cluster, node)
        cluster.await_progress()
        for node in (2, 3):
            add_node(cluster, node)
        cluster.do("wait", "--ready")
        cluster.do("topic", "alter", "--all", "--replicas", "3")
        self.assertEqual(replica_counts(cluster), {3})
        cluster.do("topic", "delete", TRASHED)

    def move(self, number):
        node = self.cluster.members[number]
        home = number + self.cluster.offset
        node.shift = home + MOVE if node.shift == home else home

    def test_new_addresses_for_one_node_and_then_for_all(self):
        cluster = self.cluster
        cluster.stop(3)
        self.move(3)
        cluster.start(3)
        cluster.check()
        with cluster.clients_stopped():
            cluster.stop()
            for node in cluster.members:
                self.move(node)
            cluster.start()
            cluster.await_caught_up()
