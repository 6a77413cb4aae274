"""The commands that docs/examples/README.md shows for stock Kafka clients do what it says, against three nodes.

Each block installs a client, runs a producer and runs a consumer. scripts/lib/test_tools.sh has downloaded the clients.
"""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from tests.docs import topic_with_holes as holes
from tests.docs import workshop
from tests.interop import examples

EXAMPLES = workshop.ROOT / "docs" / "examples"
FOLDER = workshop.python_clients.TOOLS / "kafka-examples"


def blocks() -> dict[str, list[str]]:
    """The lines of each block, by the program that installs the client."""
    page = (EXAMPLES / "README.md").read_text()
    found = [block.splitlines() for block in re.findall(r"^```sh\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)]
    return {shlex.split(lines[0])[0]: lines for lines in found}


class KafkaExamplesTest(unittest.TestCase):
    def setUp(self) -> None:
        FOLDER.mkdir(parents=True, exist_ok=True)
        for name in ("kafka-python", "kafka-java"):
            shutil.copytree(EXAMPLES / name, FOLDER / name, dirs_exist_ok=True)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(FOLDER)

    def play(self, installer: str, topic: str) -> None:
        install, producer, consumer = blocks()[installer]
        done = subprocess.run(["bash", "-euc", install], capture_output=True, text=True, timeout=1500, check=False,
                              env=os.environ | workshop.OFFLINE)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:] + done.stderr[-2000:])
        examples.play({"topic": topic, "partitions": 0, "producer": shlex.split(producer),
                       "consumer": shlex.split(consumer)})

    def read_through_holes(self, installer: str, topic: str) -> list[str]:
        *command, source = shlex.split(blocks()[installer][-1])
        cluster = self.enterContext(workshop.harness.Cluster(nodes=1, settings=holes.SETTINGS))
        holes.fill(cluster, topic)
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), os.path.basename(source))
        copy.write_text((FOLDER / source).read_text().replace("localhost:9092", cluster.addresses("kafka")))
        return holes.read_with("env", "PYTHONUNBUFFERED=1", *command, copy)

    def test_every_block_is_played(self) -> None:
        self.assertEqual(set(blocks()), {"python3", "mvn"})

    def test_the_python_pair(self) -> None:
        self.play("python3", "payments")
        self.assertEqual(self.read_through_holes("python3", "payments"), holes.PAYMENTS)

    def test_the_java_pair(self) -> None:
        self.play("mvn", "keyed-payments")
        self.assertEqual(self.read_through_holes("mvn", "keyed-payments"), holes.PAYMENTS)
