"""Thousands of connections to the Kafka door with garbage, and with halves of requests that are larger than what arrives:
the first are closed, and soon after all are gone the node's memory is where it was.
"""

import random
import socket
import struct
import unittest

from tests.integration.cli_harness import harness

ROUNDS = 3
STRANGERS = 1000        # of each kind, in each round
HALF_BYTES = 100_000    # that come of a request of a megabyte
TAKEN_MIB = 24          # at least, while the halves are there
ALLOWED_MIB = 12        # more than before, when they are gone; tcmalloc's shared caches keep about 7
REST_SECONDS = 120      # at most, until the node has given back what it no longer needs

PRODUCE, API_VERSIONS = 0, 18


def request(key, version, body, length=None):
    """A request with its length, or with the one that it claims."""
    head = struct.pack(">hhih", key, version, 7, 4) + b"test"
    return struct.pack(">i", length or len(head) + len(body)) + head + body


def garbage(noise):
    """What can be no request. Each must be closed."""
    return noise.choice([
        lambda: b"\xff" + noise.randbytes(5000),                          # a negative length
        lambda: b"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        lambda: request(noise.randrange(100, 30_000), 0, noise.randbytes(100)),  # no such key
        lambda: request(PRODUCE, 3, b"\xff\xff" + noise.randbytes(4) + b"\x7f" + noise.randbytes(2000)),
        lambda: request(PRODUCE, 9, b"\x00" + b"\xff" * 3000),
    ])()


class GarbageTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(nodes=1))
        self.port = self.cluster.port("kafka")

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.port), timeout=60)

    def resident_mib(self):
        return harness.process_cost(self.cluster.pid(1))[1]

    def send_garbage(self, noise):
        for _ in range(STRANGERS):
            piece = garbage(noise)
            with self.connect() as stranger:
                try:
                    stranger.sendall(piece)
                    answer = stranger.recv(100)
                except ConnectionError:
                    answer = b""  # it was closed before everything was sent
                self.assertEqual(answer, b"", f"an answer to {piece[:40]}")

    def send_halves(self, noise, before):
        """All at once; the node reads as many as it has room for. What it takes with them."""
        half = request(PRODUCE, 9, noise.randbytes(HALF_BYTES), length=1_000_000)
        halves = [self.connect() for _ in range(STRANGERS)]
        try:
            for one in halves:
                one.sendall(half)
            harness.wait_until(lambda: self.resident_mib() > before + TAKEN_MIB, 60, "the halves to take memory")
            return self.resident_mib()
        finally:
            for one in halves:
                one.close()

    def expect_nobody_left(self):
        harness.wait_until(lambda: self.cluster.metric('jangada_connections{door="kafka"}') == 0, 30,
                           "the end of every connection")
        with self.connect() as client:
            client.sendall(request(API_VERSIONS, 0, b""))
            self.assertGreater(len(client.recv(1000)), 100, "others are served on")

    def test_memory_returns_after_garbage(self):
        noise = random.Random(1)
        began, after, most = self.resident_mib(), [], []
        for _ in range(ROUNDS):
            self.send_garbage(noise)
            most.append(self.send_halves(noise, began))
            self.expect_nobody_left()
            harness.wait_until(lambda: self.resident_mib() < began + ALLOWED_MIB, REST_SECONDS,
                               f"its memory to return to {began:.0f} MiB")
            after.append(self.resident_mib())
        print(f"{ROUNDS * STRANGERS * 2} strangers: {began:.0f} MiB before, after each round "
              f"{[round(mib) for mib in after]}, with the halves open {[round(mib) for mib in most]}")
