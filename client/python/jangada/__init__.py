"""A client of Jangada, the replicated log. `jangada.aio` is for asyncio; `jangada.v1` has the whole gRPC API.

    with jangada.Client("127.0.0.1:7092") as client:
        client.produce("events", "logged in", key="alice")
        for record in client.consume("events"):
            print(record.offset, record.value)
"""

from . import aio
from ._admin import Principal
from ._client import Client, Consumer, Producer
from ._conditional import AppendOutcome
from ._delivery import Delivery
from ._errors import JangadaError
from ._provider import ClientCredentials
from ._queues import QueueDescription, deliver_at
from ._records import HeaderName, Message, Position, Record, TopicPartition
from ._settlement import Settlement
from ._worker import Job, Worker

__all__ = ["AppendOutcome", "Client", "ClientCredentials", "Consumer", "Delivery", "HeaderName", "JangadaError", "Job",
           "Message", "Position", "Principal", "Producer", "QueueDescription", "Record", "Settlement", "TopicPartition",
           "Worker", "aio", "deliver_at"]
