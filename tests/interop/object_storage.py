"""ObjectStore's contract, and the errors for wrong options, against real servers: the tests S3Server* of s3_test."""

import json
import os
import subprocess
import time

from tests.fixture import harness, real_s3
from tests.interop import matrix

FEATURE = "object-storage"
LEFT_OUT = {"SeaweedFS": ["*AWrongRegion*"]}  # it takes any region


def play_server(server: type[real_s3.RealS3]) -> str:
    """"yes" or a sentence. Raises real_s3.NotInstalled."""
    tests = "S3Server*-" + ":".join(LEFT_OUT.get(server.title, []))
    try:
        with server() as bucket:
            access = json.dumps(bucket.for_nodes(credentials="environment")._asdict())
            done = subprocess.run([harness.BIN / "s3_test", f"--gtest_filter={tests}", "--gtest_brief=1"],
                                  env={**os.environ, "JANGADA_S3_ACCESS": access}, capture_output=True, text=True,
                                  timeout=600, check=False)
    except (OSError, RuntimeError, subprocess.SubprocessError) as error:
        return str(error)
    return matrix.WORKS if done.returncode == 0 else done.stdout + done.stderr


def play() -> tuple[dict[str, dict[str, object]], dict[str, str]]:
    """By server: the columns of those that ran, and why the others are skipped."""
    columns: dict[str, dict[str, object]] = {}
    skipped = {}
    for server in real_s3.SERVERS:
        name, started = server.title.lower(), time.monotonic()
        try:
            result = play_server(server)
        except real_s3.NotInstalled as error:
            skipped[name] = str(error)
            harness.say(f"{name}: SKIPPED: {error}")
            continue
        columns[name] = {"version": server.version, "results": {FEATURE: result}}
        verdict = "ok" if result == matrix.WORKS else f"FAILED: {result}"
        harness.say(f"{name} {server.version}: {FEATURE} {verdict} ({time.monotonic() - started:.1f} s)")
    return columns, skipped
