"""A client's credentials, from its arguments and from the variables that the command line reads too."""

import os
import pathlib
from dataclasses import dataclass, field

from ._tls import Tls, without_mark

File = str | os.PathLike[str] | None


@dataclass(frozen=True)
class Security:
    tls: Tls | None
    user: str | None
    password: str = field(repr=False)


def _variable(name: str) -> str | None:
    return os.environ.get(f"JANGADA_{name}") or None


def _files(folder: File, ca: File, cert: File, key: File) -> list[str | None]:
    if folder:
        ca = ca or pathlib.Path(folder, "ca.crt")
        if not cert and pathlib.Path(folder, "tls.crt").exists():
            cert = pathlib.Path(folder, "tls.crt")
    return [os.fspath(one) if one else None for one in (ca, cert, key)]


def _read_password(file: str | os.PathLike[str]) -> str:
    try:
        with open(file, "rb") as opened:
            data = opened.read(4096)
        text = without_mark(data).decode()
    except (OSError, UnicodeError) as error:
        # Without the path, which may be the password itself, given by mistake.
        raise ValueError(f"password_file must name a readable text file ({type(error).__name__})") from None
    return text.rstrip("\r\n")


def choose(*, tls: bool | None, folder: File, ca: File, cert: File, key: File, server_name: str | None,
           user: str | None, password: str | None, password_file: File) -> Security:
    """Arguments come before variables. A key stays with its certificate, and a password file with its user."""
    if tls is None and not (folder or ca or cert or user) and (mode := _variable("TLS")):
        if mode not in ("on", "off"):
            raise ValueError(f"$JANGADA_TLS must be on or off, not {mode!r}")
        tls = mode == "on"
    own_ca, own_cert, own_key = _files(folder, ca, cert, key)
    other_ca, other_cert, other_key = _files(*map(_variable, ("TLS_DIR", "TLS_CA", "TLS_CERT", "TLS_KEY")))
    key_file = own_key or (None if own_cert and other_cert else other_key)
    ca_file, cert_file = own_ca or other_ca, own_cert or other_cert
    if key_file and not cert_file:
        raise ValueError("tls_key is given without tls_cert; give both")
    server_name = server_name or _variable("TLS_SERVER_NAME")
    user = user or _variable("USER")
    if password and password_file:
        raise ValueError("give password or password_file, not both")
    if _variable("USER") in (None, user):
        password_file = password_file or _variable("PASSWORD_FILE")
    if password_file and not password:
        password = _read_password(password_file)
    if bool(user) != bool(password):
        raise ValueError("a login needs user and either password or password_file")
    if tls is None:
        tls = bool(ca_file or cert_file or server_name or user)
    return Security(Tls(ca_file, cert_file, key_file, server_name) if tls else None, user, password or "")
