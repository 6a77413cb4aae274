"""The features that stock clients play against a closed cluster.

A client's program has two actions for them: `send` writes 100 records to TOPIC, and `receive` reads them as a member
of GROUP and commits. It finds its settings in whichever form suits it: the files RDKAFKA_PROPERTIES and
JAVA_PROPERTIES, or the variables of VARIABLES. When it is refused, it prints its library's error on stderr.
"""

import contextlib
import dataclasses
import functools
import os
import pathlib
import re
import subprocess
import tempfile
from typing import NamedTuple

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.interop.installers import Client

FEATURES = {
    "secure-scram": "SCRAM-SHA-512 over TLS; ACLs allow and refuse",
    "secure-certificate": "a client certificate; ACLs allow and refuse",
    "secure-mechanisms": "SCRAM-SHA-256, PLAIN, SASL without TLS, a wrong password",
    "secure-reauthenticate": "reauthentication while producing",
    "tools-users": "`kafka-configs`: create, describe and delete a user",
    "tools-acls": "`kafka-acls`: allow, deny, list, remove",
}
VARIABLES = {"security.protocol": "SECURITY_PROTOCOL", "ssl.ca.location": "CA_FILE",
             "ssl.certificate.location": "CERT_FILE", "ssl.key.location": "KEY_FILE",
             "sasl.mechanism": "SASL_MECHANISM", "sasl.username": "SASL_USER", "sasl.password": "SASL_PASSWORD"}
SECONDS = 240


class Errors(NamedTuple):
    """How a library words each refusal."""

    topic: str
    group: str
    password: str


LIBRDKAFKA = Errors("Topic authorization failed", "Group authorization failed", "SASL authentication error")
JAVA = Errors("TopicAuthorizationException", "GroupAuthorizationException", "SaslAuthenticationException")
ERRORS = {
    "kcat": LIBRDKAFKA,
    "confluent-kafka": LIBRDKAFKA,
    "kafka-python": Errors("TopicAuthorizationFailedError", "GroupAuthorizationFailedError",
                           "SaslAuthenticationFailedError"),
    "kafkajs": Errors("Topic authorization failed", "Group authorization failed", "SASL .* authentication failed"),
    "franz-go": Errors("TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED", "SASL_AUTHENTICATION_FAILED"),
    "sarama": Errors("not authorized to access this topic", "not authorized to access this group",
                     "SASL Authentication failed"),
    "java-3.9": JAVA,
    "java-4": JAVA,
}


def is_written_for(client: Client, feature: str) -> bool:
    """Whether the client's program can play it, which says nothing about its library."""
    if feature == "secure-reauthenticate":
        return ERRORS.get(client.name) == JAVA
    return client.name in ERRORS or not feature.startswith("secure-")


def java_settings(who: Identity) -> dict[str, str]:
    settings = {"security.protocol": who.librdkafka()["security.protocol"]}
    if who.ca_file:
        settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(who.ca_file)}
    if who.tls_dir:
        settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(who.tls_dir / "keystore.pem")}
    if who.password_file:
        module = "plain.PlainLoginModule" if who.mechanism == "PLAIN" else "scram.ScramLoginModule"
        settings["sasl.mechanism"] = who.mechanism
        settings["sasl.jaas.config"] = (f'org.apache.kafka.common.security.{module} required username="{who.name}" '
                                        f'password="{who.password_file.read_text()}";')
    return settings


def properties_file(folder: pathlib.Path, settings: dict[str, str]) -> str:
    with tempfile.NamedTemporaryFile("w", suffix=".properties", dir=folder, delete=False) as file:
        file.writelines(f"{key}={value}\n" for key, value in settings.items())
        return file.name


def environment_of(who: Identity, folder: pathlib.Path) -> dict[str, str]:
    """How a program connects, in each of the three forms."""
    return {"RDKAFKA_PROPERTIES": properties_file(folder, who.librdkafka()),
            "JAVA_PROPERTIES": properties_file(folder, java_settings(who)),
            **{VARIABLES[key]: value for key, value in who.librdkafka().items()}}


class TwoListeners(ClosedCluster):
    """Each node also takes SASL without TLS, on the port of a node that this cluster does not have."""

    def plain_address(self, node: int) -> str:
        return f"127.0.0.1:{self.port('kafka', node) + self.nodes}"

    def settings_of(self, number: int) -> list[str]:
        address = self.plain_address(number)
        return [*super().settings_of(number), f"kafka.listeners=INSIDE=SASL_PLAINTEXT://{address}/{address}"]


@dataclasses.dataclass
class Trial:
    """One client and one feature. Its user, topics and group are named after `name`. Raises RuntimeError."""

    cluster: TwoListeners
    client: Client
    name: str

    def run(self, who: Identity, action: str, refusal: str = "", **variables: str) -> None:
        """It must succeed, or else fail with an error that matches `refusal`."""
        cluster = self.cluster
        environment = {
            **os.environ, "TOPIC": self.name, "GROUP": self.name,
            "BOOTSTRAP": cluster.addresses("kafka") if who.ca_file else cluster.plain_address(1),
            **environment_of(who, cluster.folder), **variables}
        # `timeout` also ends what a script has started.
        done = subprocess.run(["timeout", str(SECONDS), *self.client.words, action], env=environment, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False)
        if (done.returncode != 0) != bool(refusal) or not re.search(refusal, done.stderr):
            raise RuntimeError(f"{action} on {environment['TOPIC']} by {environment['SECURITY_PROTOCOL']}: expected "
                               f"{refusal or 'success'}, got exit {done.returncode}: {done.stderr.strip()[-400:]}")

    def prepare(self, who: Identity) -> None:
        self.cluster.run("topic", "create", self.name, "--partitions", "1")
        self.cluster.allow(who, "--producer", "--consumer", "--topic", self.name, "--group", self.name)

    def acls(self, who: Identity) -> None:
        errors, visible, hidden = ERRORS[self.client.name], f"{self.name}-visible", f"{self.name}-hidden"
        for topic in (visible, hidden):
            self.cluster.run("produce", topic, "--create", "--value", "secret")
        self.cluster.allow(who, "--operation", "describe", "--topic", visible)
        self.prepare(who)
        self.run(who, "send")
        self.run(who, "receive")
        for topic in (visible, hidden):  # refused by Produce, and by Metadata
            self.run(who, "send", errors.topic, TOPIC=topic)
            if self.cluster.run("consume", topic) != "secret\n":
                raise RuntimeError(f"refused records were written to {topic}")
        self.run(who, "receive", errors.group, GROUP="strangers")
        self.run(who, "receive", errors.topic, TOPIC=visible)

    def mechanisms(self, who: Identity) -> None:
        self.prepare(who)
        self.run(dataclasses.replace(who, mechanism="PLAIN"), "send")
        self.run(dataclasses.replace(who, mechanism="SCRAM-SHA-256", ca_file=None), "receive")
        self.run(self.cluster.with_password(who.name), "send", ERRORS[self.client.name].password)

    def reauthenticate(self, who: Identity) -> None:
        self.prepare(who)
        self.run(who, "reauthenticate")

    def tools(self, feature: str, who: Identity, transcript: pathlib.Path) -> None:
        """They run as the administrator, and try as `who` what they have changed."""
        self.run(self.cluster.admin, feature, USER_PASSWORD=who.librdkafka()["sasl.password"],
                 USER_PROPERTIES=properties_file(self.cluster.folder, java_settings(who)), TRANSCRIPT=str(transcript))


class Stage(contextlib.ExitStack):
    """The closed clusters; each starts when a feature first needs it."""

    @functools.cached_property
    def cluster(self) -> TwoListeners:
        return self.enter_context(TwoListeners(settings=["groups.partitions=3", "groups.initial_rebalance_delay_ms=0"]))

    @functools.cached_property
    def short_sessions(self) -> TwoListeners:
        return self.enter_context(TwoListeners(nodes=1, settings=["security.session_lifetime_ms=2000"]))

    def play(self, client: Client, feature: str, name: str, transcript: pathlib.Path) -> None:
        cluster = self.short_sessions if feature == "secure-reauthenticate" else self.cluster
        trial = Trial(cluster, client, name)
        {"secure-scram": lambda: trial.acls(cluster.user(name)),
         "secure-certificate": lambda: trial.acls(cluster.certified(name)),
         "secure-mechanisms": lambda: trial.mechanisms(cluster.user(name)),
         "secure-reauthenticate": lambda: trial.reauthenticate(cluster.user(name)),
         "tools-users": lambda: trial.tools(feature, cluster.with_password(name), transcript),
         "tools-acls": lambda: trial.tools(feature, cluster.user(name), transcript)}[feature]()
