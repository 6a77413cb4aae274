"""Connection: where the clients of both APIs find the cluster, and who they are."""

import dataclasses
import logging
from typing import Any

import jangada

from tests.fixture.closed_cluster import Identity
from tests.lived_in.client_thread import PATIENCE

# Clients log every node that stops, and tests stop many.
logging.getLogger("jangada").setLevel(logging.ERROR)


@dataclasses.dataclass(frozen=True)
class Connection:
    kafka: str
    grpc: str
    who: Identity

    def librdkafka(self) -> dict[str, Any]:
        # When all nodes are down, librdkafka 2.16 by default drops its brokers and bootstraps again. It keeps a dropped
        # one as a group's coordinator, and `send_offsets_to_transaction` then sends nothing and times out for ever.
        return {"bootstrap.servers": self.kafka, "metadata.recovery.strategy": "none", **self.who.librdkafka(),
                "log_level": 0, "reconnect.backoff.max.ms": 500, "retry.backoff.max.ms": 300,
                "allow.auto.create.topics": False}

    def python(self) -> jangada.Client:
        who = self.who
        return jangada.Client(self.grpc, timeout=PATIENCE, tls_dir=who.tls_dir,
                              tls_ca=None if who.tls_dir else who.ca_file,
                              user=who.name if who.password_file else None, password_file=who.password_file)
