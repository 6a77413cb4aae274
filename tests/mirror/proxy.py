"""Makes a node answer like another system. Standard library only."""

import contextlib
import socket
import socketserver
import threading

from tests.mirror.mirroring import PATIENCE


def read_frame(stream):
    """A request or a response of Kafka's protocol, with its size. Empty once the connection is closed."""
    size = stream.read(4)
    return size + stream.read(int.from_bytes(size))


@contextlib.contextmanager
def rewriting_proxy(address, old, new):
    """The address of a proxy for a Kafka listener. In responses it replaces `old` by `new`, of the same length,
    and the node's address by its own."""
    host, port = address.rsplit(":", 1)

    def advertised(number):
        return host.encode() + int(number).to_bytes(4)

    class Relay(socketserver.StreamRequestHandler):
        def handle(self):
            with (contextlib.suppress(ConnectionError),
                  socket.create_connection((host, port), PATIENCE) as node,
                  node.makefile("rb") as responses):
                while request := read_frame(self.rfile):
                    node.sendall(request)
                    response = read_frame(responses).replace(old, new)
                    self.wfile.write(response.replace(advertised(port), advertised(server.server_address[1])))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
