"""No single lost object makes a backup useless, and nothing removes the last sound copy of a record."""

import json
import unittest
import warnings

from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.backup.case import BucketCase, await_tiered, consume, produce, values
from tests.fixture.backups import PATIENCE, await_upload, tiered
from tests.fixture.local_cluster import wait_until


class LastCopyTest(BucketCase):
    def test_alter_configs_that_does_not_name_tiering_is_refused(self):
        cluster = self.start()
        cluster.create("events", "retention.ms=-1", *tiered(100))
        admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{cluster.port('kafka')}"})

        def alter(settings):
            with warnings.catch_warnings(action="ignore"):  # it is deprecated, and tools still use it
                (answer,) = admin.alter_configs([ConfigResource("topic", "events", set_config=settings)]).values()
            return answer.exception(PATIENCE)
        self.assertEqual(alter({"max.message.bytes": "2000000"}).args[0].code(), KafkaError.INVALID_CONFIG)
        self.assertIsNone(alter({"max.message.bytes": "2000000", "remote.storage.enable": "true"}))


if __name__ == "__main__":
    unittest.main()
