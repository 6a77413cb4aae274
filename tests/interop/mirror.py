"""The feature `mirror`: installs Kafka and the clients, and starts move_from_kafka.py, cut_off_kafka.py and
mirrored_ends.py."""

import json
import pathlib
import subprocess
import time

from tests.bench import rival_kafka
from tests.fixture import harness, python_clients
from tests.interop import installers, matrix

FEATURE = "mirror"
WITHOUT_MEMBER = ("kafka-connect", "kafka-tools")


def run_part(module: str, *arguments: str | pathlib.Path) -> str:
    """"yes" or a sentence."""
    started = time.monotonic()
    done = subprocess.run([python_clients.with_clients(), "-m", f"tests.interop.{module}", *arguments],
                          cwd=harness.ROOT, stderr=subprocess.PIPE, text=True, timeout=1800, check=False)
    verdict = "ok" if done.returncode == 0 else f"FAILED: {done.stderr}"
    harness.say(f"{FEATURE}: {module} {verdict} ({time.monotonic() - started:.1f} s)")
    return matrix.WORKS if done.returncode == 0 else done.stderr


def play(folder: pathlib.Path) -> tuple[dict[str, dict[str, object]], dict[str, str]]:
    """Its column if it ran, or else why it is skipped."""
    clients = [kind(name, folder / name) for name, kind in installers.CLIENTS.items() if name not in WITHOUT_MEMBER]
    try:
        for client in clients:
            client.install()
        jars = rival_kafka.fetch(folder)
    except (installers.Impossible, OSError, subprocess.SubprocessError) as error:
        harness.say(f"{FEATURE}: SKIPPED: {error}")
        return {}, {FEATURE: str(error)}
    programs = json.dumps({client.name: list(map(str, client.words)) for client in clients})
    return {FEATURE: {"results": {"move": run_part("move_from_kafka", jars, programs),
                                  "cut-off": run_part("cut_off_kafka", jars),
                                  "ends": run_part("mirrored_ends", programs)}}}, {}
