"""Tokens by OAuth's grant of client credentials (RFC 6749, section 4.4), with OpenID Connect Discovery."""

import base64
import contextlib
import http.client
import json
import math
import os
import ssl
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass, field
from typing import Any

from ._errors import JangadaError
from ._tls import is_loopback, trust
from ._token_sources import Fetched, Refusal, is_token, mistake, outage, read_line

SILENCE_SECONDS = 10.0
MAX_ANSWER_BYTES = 1 << 20
MAX_QUOTED = 400  # characters of a provider's text


@dataclass(frozen=True, kw_only=True)
class ClientCredentials:
    """A client of an identity provider. Give `issuer` or `token_url`, and `client_secret` or `client_secret_file`."""

    client_id: str
    client_secret: str | None = field(default=None, repr=False)
    client_secret_file: str | os.PathLike[str] | None = field(default=None, repr=False)  # read for each token
    issuer: str | None = None
    token_url: str | None = None
    scope: str | None = None  # several are separated by spaces
    audience: str | None = None  # for providers that take this parameter
    ca_file: str | os.PathLike[str] | None = None  # of the provider's certificate; by default the system's


def _quoted(text: object) -> str:
    return "".join(one if one.isprintable() else "?" for one in str(text)[:MAX_QUOTED])


def _check_url(name: str, url: object) -> str:
    with contextlib.suppress(ValueError):
        if isinstance(url, str) and url.isascii() and url.isprintable() and " " not in url:
            parts = urllib.parse.urlsplit(url)
            if parts.hostname and parts.port != 0 and "@" not in parts.netloc and (
                    parts.scheme == "https" or (parts.scheme == "http" and is_loopback(parts.hostname))):
                return url
    raise ValueError(f"{name} must be an https:// URL without a user or a password; http:// is only for loopback")


def _may_pass(status: int) -> bool:
    return status >= 500 or status in (408, 429)


def _wrong_status(url: str, status: int) -> JangadaError:
    message = f"the identity provider at {_quoted(url)} answers with HTTP status {status}"
    if _may_pass(status):
        return outage(message)
    return mistake(message + (", and redirects are not followed" if status // 100 == 3 else "") + "; check the URL")


def _lifetime_in(answer: dict[str, Any]) -> float:
    try:
        seconds = float(answer["expires_in"])  # some providers send it as text
    except (KeyError, TypeError, ValueError, OverflowError):
        return math.inf
    return seconds if seconds > 0 else math.inf


class Provider:
    """A source of tokens. Raises ValueError for unusable credentials."""

    poll_seconds = math.inf

    def __init__(self, credentials: ClientCredentials) -> None:
        if not isinstance(credentials, ClientCredentials):
            raise TypeError(f"oidc is a jangada.ClientCredentials, not {type(credentials).__name__}")
        for name in ("client_id", "client_secret", "scope", "audience"):
            if not isinstance(getattr(credentials, name), str | None):
                raise TypeError(f"{name} of ClientCredentials is a str")
        if not credentials.client_id or bool(credentials.client_secret) == bool(credentials.client_secret_file):
            raise ValueError("client credentials need client_id and either client_secret or client_secret_file")
        if not (credentials.issuer or credentials.token_url):
            raise ValueError("client credentials need issuer or token_url ($JANGADA_OIDC_ISSUER or "
                             "$JANGADA_OIDC_TOKEN_URL)")
        self._credentials = credentials
        self._token_url = _check_url("token_url", credentials.token_url) if credentials.token_url else None
        self.name = f"the identity provider at {self._token_url or _check_url('issuer', credentials.issuer)}"
        self._secret_file = os.path.abspath(credentials.client_secret_file) if credentials.client_secret_file else ""
        self._secret = credentials.client_secret or read_line(self._secret_file, "client_secret_file")
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        trust(self._context, os.fspath(credentials.ca_file) if credentials.ca_file else None, "ca_file")

    def fetch(self) -> Fetched:
        credentials = self._credentials
        url = self._token_url = self._token_url or self._discover(credentials.issuer or "")
        if os.path.isfile(self._secret_file):
            with contextlib.suppress(ValueError):  # its writer may be halfway, and the former secret may still serve
                self._secret = read_line(self._secret_file, "client_secret_file")
        form = {"grant_type": "client_credentials", "scope": credentials.scope, "audience": credentials.audience}
        client, secret = (urllib.parse.quote(one, safe="") for one in (credentials.client_id, self._secret))
        basic = base64.b64encode(f"{client}:{secret}".encode()).decode()  # RFC 6749, section 2.3.1
        body = urllib.parse.urlencode({name: value for name, value in form.items() if value}).encode()
        status, answer = self._send(urllib.request.Request(url, body, {"Authorization": f"Basic {basic}"}))
        if answer.get("error") and status != 404 and not _may_pass(status):
            said = ": ".join(str(answer[name]) for name in ("error", "error_description") if answer.get(name))
            for hidden in (basic, secret, self._secret):  # a provider may echo the request
                said = said.replace(hidden, "***")
            raise Refusal(f"{self.name} refuses the client {credentials.client_id!r} ({_quoted(said)})")
        if status != 200:
            raise _wrong_status(url, status)
        if not is_token(answer.get("access_token")):
            raise mistake(f"{self.name} answers without an access token of at most 64 KiB")
        return Fetched(answer["access_token"], _lifetime_in(answer))

    def _discover(self, issuer: str) -> str:
        url = f"{issuer.removesuffix('/')}/.well-known/openid-configuration"
        status, document = self._send(urllib.request.Request(url))
        if status != 200:
            raise _wrong_status(url, status)
        if not document.get("issuer"):
            raise mistake(f"{url} is no discovery document; check the issuer")
        if document["issuer"] != issuer:
            raise mistake(f"{self.name} calls itself '{_quoted(document['issuer'])}'; give exactly that as the issuer")
        try:
            return _check_url(f"the token_endpoint that {url} names", document.get("token_endpoint"))
        except ValueError as error:
            raise mistake(str(error)) from None

    def _send(self, request: urllib.request.Request) -> tuple[int, dict[str, Any]]:
        """The status, and the body if it is a JSON object."""
        # Without the default handlers an opener follows no redirect, and returns an answer of any status.
        opener = urllib.request.OpenerDirector()
        opener.addheaders = [("User-Agent", "jangada-python"), ("Accept", "application/json")]
        opener.add_handler(urllib.request.HTTPHandler())
        opener.add_handler(urllib.request.HTTPSHandler(context=self._context))
        if not is_loopback(urllib.parse.urlsplit(request.full_url).hostname or ""):
            opener.add_handler(urllib.request.ProxyHandler())
        try:
            with opener.open(request, timeout=SILENCE_SECONDS) as response:
                status, body = response.status, response.read(MAX_ANSWER_BYTES + 1)
                is_cut = len(body) <= MAX_ANSWER_BYTES and bool(response.length)
        except (OSError, http.client.HTTPException) as error:
            raise self._unreachable(error.reason if isinstance(error, urllib.error.URLError) else error) from None
        if is_cut:
            raise outage(f"{self.name} broke off its answer")
        if len(body) > MAX_ANSWER_BYTES:
            raise (outage if _may_pass(status) else mistake)(f"{self.name} answers with more than 1 MiB")
        try:
            answer = json.loads(body)
        except (ValueError, RecursionError):
            answer = None
        return status, answer if isinstance(answer, dict) else {}

    def _unreachable(self, cause: object) -> JangadaError:
        if isinstance(cause, ssl.SSLCertVerificationError):
            return mistake(f"the certificate of {self.name} is refused ({cause.verify_message}); check the URL, and "
                           "give the provider's authority as ca_file")
        # The text of any other error may quote the answer.
        said = cause if isinstance(cause, OSError) else type(cause).__name__
        return outage(f"{self.name} cannot be reached ({_quoted(said)})")
