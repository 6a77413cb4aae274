"""TLS: a client's files, and why a handshake fails. gRPC tells little of either, so Python's ssl module is asked."""

import codecs
import contextlib
import ipaddress
import pathlib
import re
import socket
import ssl

import grpc

from ._errors import JangadaError

PROBE_SECONDS = 1.0
_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"  # HTTP/2's, and an empty SETTINGS frame
# OpenSSL silently skips a block that does not begin on a line of its own. With a `#` that is meant.
_SKIPPED_BLOCK = re.compile(rb"^(?!-----BEGIN [^-\n]+-----[ \t\r]*$)[^#\n]*-----BEGIN", re.MULTILINE)
# OpenSSL's X509_V_ERR_... codes.
_OUTSIDE_DATES = {9: "is not valid yet; check the clocks", 10: "has expired; renew it"}
_UNKNOWN_AUTHORITY = {2, 7, 18, 19, 20}
_WRONG_NAME = {62, 64}


def _read(path: str) -> bytes:
    """A PEM file without byte order marks, which gRPC does not skip. Raises ValueError."""
    data = pathlib.Path(path).read_bytes().replace(codecs.BOM_UTF8, b"")
    if b"\0" in data:
        raise ValueError("not PEM text; convert DER and PKCS#12 to PEM, and save UTF-16 as UTF-8")
    if _SKIPPED_BLOCK.search(data):
        raise ValueError("a PEM block is indented or has missing line ends")
    return data


def trust(context: ssl.SSLContext, ca: str | None, argument: str) -> None:
    """The authorities of this file, or else the system's."""
    try:
        if ca:
            _read(ca)
            context.load_verify_locations(ca)
        else:
            context.load_default_certs()
    except (OSError, ValueError) as error:
        raise ValueError(f"{argument} must name a file of PEM certificates; {ca}: {error}") from None


def is_loopback(host: str) -> bool:
    """Whether a secret may go to this host without TLS. No name is looked up. The rule is that of base/loopback.h."""
    if "%" in host:
        return False
    try:
        bracketed = host.startswith("[") and host.endswith("]")
        address = ipaddress.IPv6Address(host[1:-1]) if bracketed else ipaddress.ip_address(host)
    except ValueError:
        return host.lower() == "localhost"
    # Only newer versions of Python look into an IPv4-mapped address by themselves.
    mapped = address.ipv4_mapped if isinstance(address, ipaddress.IPv6Address) else None
    return (mapped or address).is_loopback


class Tls:
    """Immutable. Raises ValueError for a file that is unusable, and JangadaError for an expired certificate."""

    def __init__(self, ca: str | None, cert: str | None, key: str | None, server_name: str | None) -> None:
        self.server_name = server_name
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.set_alpn_protocols(["h2"])
        trust(self.context, ca, "tls_ca")
        chain = secret = None
        if cert:
            try:
                key = key or (cert if b"PRIVATE KEY" in _read(cert) else str(pathlib.Path(cert).with_suffix(".key")))
                secret, chain = _read(key), _read(cert)
                self.context.load_cert_chain(cert, key, password=lambda: b"")
                _check_dates(cert, key)
            except (OSError, ValueError) as error:
                raise ValueError("tls_cert and tls_key must name a PEM certificate, followed by its intermediates, and "
                                 f"its key without a passphrase; {cert}, {key}: {error}") from None
        ca = ca or ssl.get_default_verify_paths().cafile
        self.credentials = grpc.ssl_channel_credentials(_read(ca) if ca else None, secret, chain)


def _trusting(protocol: int) -> ssl.SSLContext:
    """A context that verifies nothing, for handshakes over which nothing is sent."""
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    return context


def _check_dates(cert: str, key: str) -> None:
    """The ssl module reads dates only in a handshake, so the certificate is shown to a server in memory."""
    client, server = _trusting(ssl.PROTOCOL_TLS_CLIENT), _trusting(ssl.PROTOCOL_TLS_SERVER)
    for context in (client, server):
        context.load_cert_chain(cert, key)
    server.load_verify_locations(cert)
    server.verify_mode = ssl.CERT_REQUIRED
    server.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    for side in 3 * [client.wrap_bio(down, up), server.wrap_bio(up, down, server_side=True)]:
        try:
            side.do_handshake()
        except ssl.SSLError as error:  # mostly: it waits for the other side
            if isinstance(error, ssl.SSLCertVerificationError) and error.verify_code in _OUTSIDE_DATES:
                raise JangadaError(f"the certificate {cert} {_OUTSIDE_DATES[error.verify_code]}",
                                   "PERMISSION_DENIED") from None


def _speaks_http2(connection: socket.socket) -> bool:
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        connection.sendall(_PREFACE)
        return connection.recv(4)[3:] == b"\4"
    return False


def _why_not_trusted(error: ssl.SSLCertVerificationError, name: str) -> str:
    if error.verify_code in _UNKNOWN_AUTHORITY:
        return "is from an unknown authority; give the cluster's root certificate as tls_ca"
    if error.verify_code in _WRONG_NAME:
        return f"is not valid for '{name}'; use a name that it lists, as the address or as tls_server_name"
    return _OUTSIDE_DATES.get(error.verify_code, f"is refused ({error.verify_message}); replace it")


def diagnose(address: str, tls: Tls | None) -> str | None:
    """Why the client cannot connect, if TLS is the reason. The probe sends no request and no password."""
    host, _, port = address.rpartition(":")
    host = host.strip("[]")

    def connect() -> socket.socket:
        return socket.create_connection((host, int(port)), PROBE_SECONDS)

    def speaks_plaintext() -> bool:
        with connect() as connection:
            return _speaks_http2(connection)

    with contextlib.suppress(OSError, UnicodeError, OverflowError):  # it is down, hangs, or has no valid address
        if tls is None:
            if speaks_plaintext():
                return None
            with _trusting(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(connect()):
                return f"{address} requires TLS; give the cluster's authority as tls_ca, or a directory as tls_dir"
        name = tls.server_name or host
        try:
            with tls.context.wrap_socket(connect(), server_hostname=name) as secured:
                if not _speaks_http2(secured):
                    return (f"{address} closed the connection after the TLS handshake; check that this is a gRPC port, "
                            "and give a client certificate from an authority that it trusts as tls_cert")
        except ssl.SSLCertVerificationError as error:
            return f"the certificate of {address} {_why_not_trusted(error, name)}"
        except (ssl.SSLError, ConnectionResetError):
            if speaks_plaintext():
                return f"{address} does not speak TLS; set tls.dir there, or connect with tls=False"
    return None
