"""With three racks a consumer's bytes come from its own, and it reads on without a gap when that node is killed."""

import pathlib
import unittest

from tests.interop import nearest_replica

KCAT = pathlib.Path(nearest_replica.__file__).parent / "clients" / "kcat" / "client.sh"


class NearestReplicaTest(unittest.TestCase):
    def test_kcat_reads_in_its_rack_and_on_when_that_node_is_killed(self) -> None:
        nearest_replica.play([KCAT], "near")
