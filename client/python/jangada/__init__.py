"""A client of Jangada, the replicated log. The whole gRPC API is in `jangada.v1`.

    with jangada.Client("127.0.0.1:7092") as client:
        client.produce("events", "logged in", key="alice")
        for record in client.consume("events"):
            print(record.offset, record.value)
"""

from ._client import Client
from ._errors import JangadaError
from ._records import Message, Position, Record

__all__ = ["Client", "JangadaError", "Message", "Position", "Record"]
