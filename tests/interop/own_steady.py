"""The action `steady` of oidc.py, by the Python package. It takes its credentials from the command line's variables."""

import collections
import os
import select
import sys
import time

import jangada


def main() -> None:
    topic = os.environ["TOPIC"]
    sys.stdout.reconfigure(line_buffering=True)
    unanswered: collections.deque[tuple[int, jangada.Delivery]] = collections.deque()
    sent = got = 0
    with jangada.Client(tls_ca=os.environ["CA_FILE"]) as client, jangada.Producer(client) as producer, \
            jangada.Consumer(client, topic, [topic], on_assign=lambda _: print("assigned")) as consumer:
        while (is_writing := not select.select([sys.stdin], [], [], 0)[0]) or unanswered or got < sent:
            if is_writing:
                unanswered.append((sent, producer.send(topic, str(sent), key=str(sent))))
                sent += 1
            time.sleep(0.05)
            while unanswered and unanswered[0][1].done():
                number, delivery = unanswered.popleft()
                delivery.result()
                print("acked", number)
            for record in consumer.poll(timeout=0):
                print("got", record.value.decode())
                got += 1


if __name__ == "__main__":
    main()
