"""A real Keycloak on loopback, and a realm in it that is managed through the admin API.

Maven fetches Keycloak's own distribution. Each start works on a temporary copy of it, with its database in memory.
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from tests.fixture.local_cluster import wait_until
from tests.interop import installers
from tests.interop.program import Failed

VERSION = "26.7.3"
LEAST_JAVA = 21
START_SECONDS = 300
# Heap and metaspace need not grow. That takes a full collection, which on a busy machine outlasts the clients' tokens.
JAVA_OPTIONS = ("-Xms768m -Xmx768m -XX:MetaspaceSize=256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "
                "-Djava.net.preferIPv4Stack=true")
# Java runs as a child of kc.sh, which passes on SIGTERM but would leave it behind after SIGKILL.
ENDS_WITH_US = ("setpriv", "--pdeathsig", "TERM")
AUDIENCE = "jangada"
Json = dict[str, Any]


def java_home() -> pathlib.Path:
    """The first Java that is new enough: that of JAVA_HOME, that of PATH, or one of the system's."""
    on_path = shutil.which("java")
    homes = [os.environ.get("JAVA_HOME"), on_path and pathlib.Path(on_path).resolve().parents[1],
             *sorted(pathlib.Path("/usr/lib/jvm").glob("*"))]
    for home in map(pathlib.Path, filter(None, homes)):
        with contextlib.suppress(OSError):
            found = re.search(r'^JAVA_VERSION="(\d+)', (home / "release").read_text(), re.MULTILINE)
            if found and int(found.group(1)) >= LEAST_JAVA:
                return home
    raise installers.Impossible(f"Keycloak needs Java {LEAST_JAVA} or later: install one, and name it in JAVA_HOME")


class Distribution(installers.Client):
    """Keycloak, unpacked and built for a database in memory, so that a start need not build it."""

    def home(self) -> pathlib.Path:
        return self.folder / f"keycloak-{VERSION}"

    def install(self) -> None:
        super().install()
        java, mark = java_home(), self.folder / "installed.txt"
        if mark.exists() and mark.read_text() == VERSION:
            return
        self.run("mvn", "-q", "-B", "dependency:copy", "-DoutputDirectory=.",
                 f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz")
        archive = self.folder / f"keycloak-quarkus-dist-{VERSION}.tar.gz"
        shutil.rmtree(self.home(), ignore_errors=True)
        self.run("tar", "-xzf", archive)
        archive.unlink()
        self.run("env", f"JAVA_HOME={java}", f"JAVA_OPTS={JAVA_OPTIONS}", self.home() / "bin" / "kc.sh", "build",
                 "--db=dev-mem")
        mark.write_text(VERSION)


class Credentials(NamedTuple):
    """Of a client with a service account."""

    token_url: str
    client_id: str
    secret: str

    def token(self) -> str:
        form = {"grant_type": "client_credentials", "client_id": self.client_id, "client_secret": self.secret}
        return ask(urllib.request.Request(self.token_url, urllib.parse.urlencode(form).encode()))["access_token"]


class Server(NamedTuple):
    url: str
    admin: Credentials

    def call(self, method: str, path: str, body: Json | None = None) -> Any:
        """`path` follows /admin/realms."""
        headers = {"Authorization": f"Bearer {self.admin.token()}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        return ask(urllib.request.Request(f"{self.url}/admin/realms{path}", data, headers, method=method))


def ask(request: urllib.request.Request) -> Any:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as answer:
            return json.loads(answer.read() or "null")
    except urllib.error.HTTPError as error:
        raise Failed(f"Keycloak answered {request.selector} with {error.code}: {error.read()[:300]!r}") from None


def key_id(token: str) -> str:
    return json.loads(base64.urlsafe_b64decode(token.partition(".")[0] + "=="))["kid"]


@contextlib.contextmanager
def running(distribution: Distribution) -> Iterator[Server]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    url = f"http://127.0.0.1:{port}"
    admin = Credentials(f"{url}/realms/master/protocol/openid-connect/token", "interop", secrets.token_hex(16))
    with tempfile.TemporaryDirectory(prefix="jangada-keycloak-") as folder:
        home, log = pathlib.Path(folder) / "home", pathlib.Path(folder) / "log"
        shutil.copytree(distribution.home(), home)
        environment = {"JAVA_HOME": str(java_home()), "JAVA_OPTS": f"{JAVA_OPTIONS} -Djava.io.tmpdir={folder}",
                       "KC_BOOTSTRAP_ADMIN_CLIENT_ID": admin.client_id,
                       "KC_BOOTSTRAP_ADMIN_CLIENT_SECRET": admin.secret}
        with log.open("wb") as output:
            process = subprocess.Popen(
                [*ENDS_WITH_US, home / "bin" / "kc.sh", "start", "--optimized", "--cache=local", f"--hostname={url}",
                 "--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"],
                env=os.environ | environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)

        def serves() -> str | None:
            if process.poll() is not None:
                raise Failed(f"Keycloak ended while starting: {log.read_text()[-600:]}")
            with contextlib.suppress(Failed, OSError):
                return admin.token()
            return None
        try:
            wait_until(serves, START_SECONDS, "Keycloak to serve", pause_seconds=1)
            yield Server(url, admin)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def mappers(audience: str = AUDIENCE) -> list[Json]:
    """They add the audience and the claim `groups` to a client's access tokens."""
    configs = {"oidc-audience-mapper": {"included.custom.audience": audience},
               "oidc-group-membership-mapper": {"claim.name": "groups", "full.path": "false"}}
    return [{"name": kind, "protocol": "openid-connect", "protocolMapper": kind,
             "config": config | {"access.token.claim": "true"}} for kind, config in configs.items()]


class Realm:
    """A new realm, which is deleted by `close`."""

    def __init__(self, server: Server, token_seconds: int) -> None:
        self.server = server
        self.name = f"shop-{secrets.token_hex(4)}"
        self.issuer = f"{server.url}/realms/{self.name}"
        server.call("POST", "", {"realm": self.name, "enabled": True, "accessTokenLifespan": token_seconds,
                                 "eventsEnabled": True, "oauth2DevicePollingInterval": 1})

    def close(self) -> None:
        self.call("DELETE", "")

    def call(self, method: str, path: str, body: Json | None = None) -> Any:
        return self.server.call(method, f"/{self.name}{path}", body)

    def _import(self, **parts: list[Json]) -> None:
        self.call("POST", "/partialImport", {"ifResourceExists": "SKIP", **parts})

    def _add_user(self, user: Json, groups: Sequence[str], **parts: list[Json]) -> None:
        self._import(groups=[{"name": name, "path": f"/{name}"} for name in groups],
                     users=[user | {"enabled": True, "groups": [f"/{name}" for name in groups]}], **parts)

    def add_service(self, client_id: str, groups: Sequence[str] = (), audience: str = AUDIENCE,
                    token_seconds: int | None = None) -> Credentials:
        credentials = Credentials(f"{self.issuer}/protocol/openid-connect/token", client_id, secrets.token_hex(16))
        client = {"clientId": client_id, "secret": credentials.secret, "serviceAccountsEnabled": True,
                  "standardFlowEnabled": False, "protocolMappers": mappers(audience),
                  "attributes": {"access.token.lifespan": str(token_seconds)} if token_seconds else {}}
        self._add_user({"username": f"service-account-{client_id}", "serviceAccountClientId": client_id}, groups,
                       clients=[client])
        return credentials

    def add_person(self, name: str, groups: Sequence[str]) -> str:
        """Returns the password. Keycloak would ask a person without a full profile to complete it."""
        password = secrets.token_hex(12)
        self._add_user({"username": name, "firstName": name, "lastName": "Silva", "email": f"{name}@example.com",
                        "credentials": [{"type": "password", "value": password}]}, groups)
        return password

    def add_device_client(self, client_id: str) -> None:
        self._import(clients=[{"clientId": client_id, "publicClient": True, "standardFlowEnabled": False,
                               "attributes": {"oauth2.device.authorization.grant.enabled": "true"},
                               "protocolMappers": mappers()}])

    def add_console_client(self, client_id: str, urls: Sequence[str]) -> str:
        """Returns the secret. The client must use PKCE."""
        secret = secrets.token_hex(16)
        attributes = {"pkce.code.challenge.method": "S256",
                      "post.logout.redirect.uris": "##".join(f"{url}/signed-out" for url in urls)}
        self._import(clients=[{"clientId": client_id, "secret": secret,
                               "redirectUris": [f"{url}/oidc-callback" for url in urls],
                               "attributes": attributes, "protocolMappers": mappers()}])
        return secret

    def signing_key(self) -> Json:
        """With its `kid` and its `providerId`."""
        keys = self.call("GET", "/keys")
        return next(key for key in keys["keys"] if key["kid"] == keys["active"]["RS256"])

    def rotate(self) -> None:
        """A new key signs from now on, and the old one is still published."""
        priority = self.signing_key()["providerPriority"] + 1
        self.call("POST", "/components", {"name": f"rsa-{priority}", "providerId": "rsa-generated",
                                          "providerType": "org.keycloak.keys.KeyProvider",
                                          "config": {"priority": [str(priority)]}})

    def withdraw(self, key: Json) -> None:
        self.call("DELETE", f"/components/{key['providerId']}")

    def events(self, kind: str, client_id: str) -> int:
        """How many Keycloak has recorded. A token for client credentials is a CLIENT_LOGIN."""
        return len(self.call("GET", f"/events?type={kind}&client={client_id}&max=10000"))
