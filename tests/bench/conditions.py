"""What production adds to a benchmark on one machine: TLS with a login, and slow disks and links. Both systems get
the same. A relay (slow_link.cc) delays what nodes send each other, and a preloaded library (slow_sync.cc) their syncs;
clients' connections are not delayed, and the disk's bandwidth stays its own."""

import contextlib
import dataclasses
import pathlib
import socket
import statistics
import subprocess
import sys
import time

from tests.fixture.local_cluster import BIN, ENDS_WITH_US, ROOT

USER, PASSWORD = "bench", "password-of-the-bench"
ROUND_TRIP_US, SYNC_US = 1_000, 2_000


@dataclasses.dataclass(frozen=True)
class Conditions:
    tls: bool = False
    slow: bool = False

    def within(self) -> list[str]:
        """The words of a command that runs a node."""
        return ["env", f"LD_PRELOAD={BIN / 'libslow_sync.so'}", f"SLOW_SYNC_US={SYNC_US}"] if self.slow else []

    def kafka_load_options(self, certificates: pathlib.Path) -> list[str]:
        """Kafka 4 refuses the SCRAM of librdkafka before 2.6.1, as Debian 12 has it. Only the login differs.

        Nagle's algorithm is off, as it is since librdkafka 2.10. With it, a request over TLS waits 40 ms on Kafka
        and on earlier releases. Records gather meanwhile, so their processor time would be that of another load.
        """
        settings = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(certificates / "ca.crt"),
                    "sasl.mechanism": "PLAIN", "sasl.username": USER, "sasl.password": PASSWORD,
                    "socket.nagle.disable": "true"}
        return [word for pair in settings.items() for word in ("--set", *pair)] if self.tls else []

    def java_options(self, certificates: pathlib.Path) -> list[str]:
        """Of Kafka's tools."""
        if not self.tls:
            return []
        file = certificates / "client.properties"
        file.write_text(f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\n"
                        f"ssl.truststore.location={certificates / 'ca.crt'}\nsasl.mechanism=SCRAM-SHA-512\n"
                        f"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
                        f'username="{USER}" password="{PASSWORD}";\n')
        return ["--command-config", str(file)]


PLAIN_CONDITIONS = Conditions()


class SlowLinks:
    def __init__(self) -> None:
        self._relays: list[subprocess.Popen[bytes]] = []

    def to(self, port: int) -> int:
        """A port that leads to this one, half a round trip later."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self._relays.append(subprocess.Popen(
                [*ENDS_WITH_US, BIN / "slow_link", str(port), str(ROUND_TRIP_US // 2)], stdin=listener.fileno()))
            return int(listener.getsockname()[1])

    def close(self) -> None:
        while self._relays:
            relay = self._relays.pop()
            relay.kill()
            relay.wait()


def measured_delays(folder: pathlib.Path) -> dict[str, list[float]]:
    """The medians of a round trip through a relay and of a node's sync in this folder, in milliseconds."""
    with contextlib.closing(SlowLinks()) as links, socket.create_server(("127.0.0.1", 0)) as listener:
        with socket.create_connection(("127.0.0.1", links.to(listener.getsockname()[1]))) as near, \
                listener.accept()[0] as far:
            trips = []
            for _ in range(500):
                began = time.monotonic()
                near.sendall(b"?")
                far.sendall(far.recv(1))
                near.recv(1)
                trips.append(time.monotonic() - began)
    program = ("import statistics, sys; from tests.bench.comparison_loads import sync_times; "
               "print(statistics.median(sync_times(sys.argv[1], 1024, 1)))")
    sync = subprocess.check_output([*Conditions(slow=True).within(), sys.executable, "-c", program, folder], cwd=ROOT)
    return {"round trip": [1000 * statistics.median(trips)], "sync": [1000 * float(sync)]}
