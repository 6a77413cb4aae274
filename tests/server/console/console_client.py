"""A client of a local node's HTTP port and of the console's JSON API."""

import base64
import http.client
import json
import ssl
from collections.abc import Mapping
from typing import Any, NamedTuple


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str


def encoded(data: str | bytes) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


class Client:
    def __init__(self, port: int, password: str = "", user: str = "admin", tls: ssl.SSLContext | None = None,
                 source: str = "127.0.0.1") -> None:
        self.source = (source, 0)
        self.tls = tls
        self.port = port
        self.headers = {"Content-Type": "application/json"}
        if password:
            self.headers["Authorization"] = "Basic " + encoded(f"{user}:{password}")

    def send(self, path: str, body: str | bytes | None = None, headers: Mapping[str, str] | None = None) -> Answer:
        """POST with a body, GET without."""
        where: dict[str, Any] = {"host": "127.0.0.1", "port": self.port, "timeout": 60, "source_address": self.source}
        connection = (http.client.HTTPSConnection(**where, context=self.tls) if self.tls
                      else http.client.HTTPConnection(**where))
        try:
            connection.request("GET" if body is None else "POST", path, body, {**self.headers, **(headers or {})})
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read().decode())
        finally:
            connection.close()

    def call(self, method: str, **request: Any) -> Any:
        answer = self.send(f"/api/v1/{method}", json.dumps(request))
        if answer.status != 200:
            raise RuntimeError(f"{method}: {answer.status} {answer.text}")
        return json.loads(answer.text)

    def topics(self) -> list[str]:
        return [topic["name"] for topic in self.call("Admin/ListTopics")["topics"]]
