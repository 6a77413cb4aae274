"""A client's credentials, from its arguments and from the variables that the command line reads too."""

import os
import pathlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from ._provider import ClientCredentials, Provider
from ._tls import Tls, is_loopback
from ._token_sources import Source, TokenCallback, TokenFile

File = str | os.PathLike[str] | None


@dataclass(frozen=True)
class Security:
    tls: Tls | None
    user: str | None
    password: str = field(repr=False)
    token_source: Source | None = None

    def may_reach(self, address: str) -> bool:
        """A provider's token travels only over TLS or to loopback."""
        return bool(self.tls) or not self.token_source or is_loopback(address.rpartition(":")[0])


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
        text = data.decode("utf-8-sig")
    except (OSError, UnicodeError) as error:
        # Without the path, which may be the password itself, given by mistake.
        raise ValueError(f"password_file must name a readable file in UTF-8 ({type(error).__name__})") from None
    if "\0" in text:
        raise ValueError("password_file holds zero bytes; save it as UTF-8")
    return text.rstrip("\r\n")


def _credentials_of_variables() -> ClientCredentials | None:
    """Without a secret the variables are meant for `jangada login`."""
    if not (secret_file := _variable("OIDC_CLIENT_SECRET_FILE")):
        return None
    return ClientCredentials(client_id=_variable("OIDC_CLIENT_ID") or "", client_secret_file=secret_file,
                             issuer=_variable("OIDC_ISSUER"), token_url=_variable("OIDC_TOKEN_URL"),
                             scope=_variable("OIDC_SCOPE"), audience=_variable("OIDC_AUDIENCE"),
                             ca_file=_variable("OIDC_CA"))


def choose_source(oidc: ClientCredentials | None, file: File, callback: Callable[[], str] | None,
                  has_login: bool) -> Source | None:
    """`has_login`: an argument names a user or a password. Variables count only if no argument names an identity."""
    given = sum(one is not None for one in (oidc, file, callback)) + has_login
    if given > 1:
        raise ValueError("give only one of user, oidc, token_file and token_callback")
    if not given:
        oidc, file = _credentials_of_variables(), _variable("TOKEN_FILE")
        if sum(map(bool, (oidc, file, _variable("USER")))) > 1:
            raise ValueError("set only one of $JANGADA_USER, $JANGADA_TOKEN_FILE and $JANGADA_OIDC_CLIENT_SECRET_FILE")
    if oidc is not None:
        return Provider(oidc)
    if file is not None:
        return TokenFile(file)
    return None if callback is None else TokenCallback(callback)


def choose(addresses: Sequence[str], *, tls: bool | None, folder: File, ca: File, cert: File, key: File,
           server_name: str | None, user: str | None, password: str | None, password_file: File,
           source: Source | None) -> Security:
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
    user = None if source else user or _variable("USER")
    if password and password_file:
        raise ValueError("give password or password_file, not both")
    if _variable("USER") in (None, user) and not source:
        password_file = password_file or _variable("PASSWORD_FILE")
    if password_file and not password:
        password = _read_password(password_file)
    if bool(user) != bool(password):
        raise ValueError("a login needs user and either password or password_file")
    plain = Security(None, user, password or "", source)
    exposed = [address for address in addresses if not plain.may_reach(address)]
    if tls or (tls is None and (ca_file or cert_file or server_name or user or exposed)):
        return replace(plain, tls=Tls(ca_file, cert_file, key_file, server_name))
    if exposed:
        raise ValueError(f"a token is sent only over TLS or to loopback, and {exposed[0]} is not loopback; leave out "
                         "tls=False and $JANGADA_TLS=off")
    return plain
