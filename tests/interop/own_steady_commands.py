"""The action `steady` of oidc.py, by `jangada produce` and `jangada consume`. The first argument is the program."""

import itertools
import os
import select
import signal
import subprocess
import sys
import threading

from tests.fixture.local_cluster import wait_until


def main() -> None:
    topic, command = os.environ["TOPIC"], [sys.argv[1], "--tls-ca", os.environ["CA_FILE"]]
    producer = subprocess.Popen([*command, "produce", topic, "--print-offsets"], text=True, bufsize=1,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    consumer = subprocess.Popen([*command, "consume", topic, "--group", topic, "--follow"], text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    got = set()

    def report_acks() -> None:
        for line in producer.stdout:
            os.write(1, f"acked {int(line.split()[2]) - 1}\n".encode())

    def report_records() -> None:
        for line in consumer.stdout:
            if not got:  # it prints no assignments; oidc.py also counts the rebalances at the nodes
                os.write(1, b"assigned\n")
            os.write(1, f"got {line}".encode())
            got.add(line)

    reporters = [threading.Thread(target=report, daemon=True) for report in (report_acks, report_records)]
    for reporter in reporters:
        reporter.start()
    try:
        for number in itertools.count():
            if producer.poll() is not None or consumer.poll() is not None:
                sys.exit(1)  # the command has said why
            if select.select([sys.stdin], [], [], 0.05)[0]:
                break
            print(number, file=producer.stdin)
        producer.stdin.close()
        producer.wait(60)
        wait_until(lambda: len(got) >= number, 60, "the last records")
        consumer.send_signal(signal.SIGINT)
        consumer.wait(60)
    finally:
        producer.kill()
        consumer.kill()
    for reporter in reporters:
        reporter.join()
    sys.exit(producer.returncode or consumer.returncode)


if __name__ == "__main__":
    main()
