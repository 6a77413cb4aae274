"""The feature `object-storage`, against real servers: ObjectStore's contract and the errors for wrong options (the
tests S3Server* of objects_tests), and a restore from MinIO under stock clients (disaster.py)."""

import json
import os
import subprocess
import time

from tests.fixture import harness, python_clients, real_s3
from tests.interop import installers, matrix

FEATURE, DISASTER = "object-storage", "disaster"
SURVIVORS = ("confluent-kafka", "franz-go", "java-4")
LEFT_OUT = {"SeaweedFS": ["*AWrongRegion*"]}  # it takes any region


def play_server(server: type[real_s3.RealS3]) -> str:
    """"yes" or a sentence. Raises real_s3.NotInstalled."""
    tests = "S3Server*-" + ":".join(LEFT_OUT.get(server.title, []))
    try:
        with server() as bucket:
            access = json.dumps(bucket.for_nodes(credentials="environment")._asdict())
            done = subprocess.run([harness.BIN / "objects_tests", f"--gtest_filter={tests}", "--gtest_brief=1"],
                                  env={**os.environ, "JANGADA_S3_ACCESS": access}, capture_output=True, text=True,
                                  timeout=600, check=False)
    except (OSError, RuntimeError, subprocess.SubprocessError) as error:
        return str(error)
    return matrix.WORKS if done.returncode == 0 else done.stdout + done.stderr


def play_disaster(skipped: dict[str, str]) -> str:
    """"yes" or a sentence. Adds the clients that cannot be installed to `skipped`."""
    programs = {}
    for name in SURVIVORS:
        client = installers.CLIENTS[name](name, real_s3.PROGRAMS / name)
        try:
            client.install()
            programs[name] = list(map(str, client.words))
        except installers.Impossible as error:
            skipped[name] = str(error)
            harness.say(f"{name}: SKIPPED: {error}")
    started = time.monotonic()
    done = subprocess.run([python_clients.with_clients(), "-m", "tests.interop.disaster", json.dumps(programs)],
                          cwd=harness.ROOT, stderr=subprocess.PIPE, text=True, timeout=1800, check=False)
    verdict = "ok" if done.returncode == 0 else f"FAILED: {done.stderr}"
    harness.say(f"{', '.join(programs)}: {DISASTER} {verdict} ({time.monotonic() - started:.1f} s)")
    return matrix.WORKS if done.returncode == 0 else done.stderr


def play() -> tuple[dict[str, dict[str, object]], dict[str, str]]:
    """By server: the columns of those that ran, and why the others are skipped."""
    columns: dict[str, dict[str, object]] = {}
    skipped: dict[str, str] = {}
    for server in real_s3.SERVERS:
        name, started = server.title.lower(), time.monotonic()
        try:
            result = play_server(server)
        except real_s3.NotInstalled as error:
            skipped[name] = str(error)
            harness.say(f"{name}: SKIPPED: {error}")
            continue
        results = {FEATURE: result}
        columns[name] = {"version": server.version, "results": results}
        verdict = "ok" if result == matrix.WORKS else f"FAILED: {result}"
        harness.say(f"{name} {server.version}: {FEATURE} {verdict} ({time.monotonic() - started:.1f} s)")
        if server is real_s3.MinIO:
            results[DISASTER] = play_disaster(skipped)
    return columns, skipped
