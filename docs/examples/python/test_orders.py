"""A test with a throwaway cluster. Run it with `jangada` on the PATH: pytest test_orders.py"""

import jangada
from jangada.testing import DevCluster, cluster_fixture

cluster = cluster_fixture()


def test_an_order_is_stored(cluster: DevCluster) -> None:
    with jangada.Client() as client:  # the fixture has set JANGADA_BOOTSTRAP
        client.create_topic("orders")
        client.produce("orders", "2 apples")
        assert [record.value for record in client.consume("orders")] == [b"2 apples"]
