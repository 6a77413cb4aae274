"""Where a provider's tokens come from: what all sources share, a file, and a function of the program.

A source raises JangadaError: retriable for an outage, a `Refusal` for a provider's no, and otherwise for what looks
like a mistake in the arguments. No error quotes a token or a secret.
"""

import base64
import inspect
import json
import math
import os
import re
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Protocol

from ._errors import JangadaError

MAX_TOKEN_BYTES = 64 << 10
MAX_FILE_BYTES = 4 * MAX_TOKEN_BYTES
_BEARER_TOKEN = re.compile(r"[A-Za-z0-9._~+/=-]+")  # RFC 6750, section 2.1


class Refusal(JangadaError):
    """The provider has understood the request, and refuses it."""

    def __init__(self, message: str) -> None:
        super().__init__(message, "PERMISSION_DENIED")


def mistake(message: str) -> JangadaError:
    return JangadaError(message, "PERMISSION_DENIED")


def outage(message: str) -> JangadaError:
    return JangadaError(message, "UNAVAILABLE", retriable=True)


@dataclass(frozen=True)
class Fetched:
    text: str = field(repr=False)
    lifetime: float = math.inf  # in seconds, if the source tells it


class Source(Protocol):
    """It has no lock, so the child of a fork may go on with it."""

    name: str  # for messages
    poll_seconds: float  # it is asked at least so often, however long its tokens live

    def fetch(self) -> Fetched:
        """Blocks."""


def is_token(text: object) -> bool:
    return isinstance(text, str) and len(text) <= MAX_TOKEN_BYTES and bool(_BEARER_TOKEN.fullmatch(text))


def expiry_of(token: str) -> float | None:
    """The claim `exp`, unverified. None: this is no JWT that a node takes from a provider."""
    try:
        _, claims, _ = token.split(".")
        expiry = float(json.loads(base64.urlsafe_b64decode(claims + "=="))["exp"])
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError):
        return None
    return expiry if math.isfinite(expiry) else None


def read_line(file: str, argument: str) -> str:
    """Raises ValueError, without the path: that may be the token or the secret itself, given by mistake."""
    try:
        with open(file, "rb") as opened:
            data = opened.read(MAX_FILE_BYTES + 1)
        line = data.decode("utf-8-sig").strip()
    except (OSError, ValueError) as error:
        raise ValueError(f"{argument} must name a readable file in UTF-8 ({type(error).__name__})") from None
    if len(data) > MAX_FILE_BYTES or not line or not line.isprintable():
        raise ValueError(f"{argument} must name a file with one line of text in UTF-8")
    return line


class TokenFile:
    name = "token_file"
    poll_seconds = 1.0

    def __init__(self, file: str | os.PathLike[str]) -> None:
        """Raises ValueError unless the file holds a token now."""
        self._file = os.path.abspath(file)
        self._read()

    def _read(self) -> str:
        if not is_token(token := read_line(self._file, self.name)):
            raise ValueError("token_file must hold just a token of at most 64 KiB, without quotes or 'Bearer'")
        return token

    def fetch(self) -> Fetched:
        try:
            return Fetched(self._read())
        except ValueError as error:  # its writer may be halfway
            raise outage(str(error)) from None


class TokenCallback:
    name = "token_callback"
    poll_seconds = math.inf

    def __init__(self, function: Callable[[], str]) -> None:
        if not callable(function) or inspect.iscoroutinefunction(function):
            raise TypeError("token_callback is a plain function that returns a token; it runs on a thread of the "
                            "client, so it may block")
        self._function = function

    def fetch(self) -> Fetched:
        try:
            token: object = self._function()
        except Exception as error:  # its text may hold a secret
            place = traceback.extract_tb(error.__traceback__)[-1]
            message = f"token_callback raised {type(error).__name__} at {place.filename}:{place.lineno}"
            raise (outage if isinstance(error, OSError) else mistake)(message) from None
        if inspect.iscoroutine(token):
            token.close()
        if not isinstance(token, str) or not is_token(token := token.strip()):
            raise mistake("token_callback must return just a token of at most 64 KiB, as str and without 'Bearer'")
        return Fetched(token)
