"""The image runs by itself, and three of it as the rendered compose file says."""

import base64
import os
import unittest
import urllib.error
import urllib.request

from tests.deploy import support
from tests.deploy.clients import Clients, logs_on_failure
from tests.deploy.container import Container, Spec, image, new_volume
from tests.deploy.network import GATEWAY, network
from tests.deploy.support import wait_for
from tests.fixture.s3_stand_in import StandIn

DATA = "/var/lib/jangada"
PASSWORD = "a password of the test"


class ComposeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = logs_on_failure(self)
        self.running: dict[str, Container] = {}
        self.addCleanup(lambda: [container.remove() for container in self.running.values()])

    def volume(self, name: str) -> os.PathLike:
        """A new one has the owner and the mode of the image's folder."""
        like = (image().root / DATA.lstrip("/")).stat()
        folder = self.folder / name
        return folder if folder.exists() else new_volume(folder, (like.st_uid, like.st_gid), like.st_mode)

    def await_healthy(self, name: str, check: list[str]) -> None:
        self.assertEqual(check[0], "CMD", "there is no shell")
        wait_for(lambda: self.running[name].succeeds(*check[1:]), f"{name} is healthy")

    def up(self, name: str, project: support.Manifest) -> None:
        service = project["services"][name]
        self.assertEqual(service["image"], image().name)
        for source, config in project["configs"].items():
            (self.folder / source).write_text(config["content"])
        spec = Spec(image().config["Entrypoint"], service["environment"], image().config["User"],
                    writable={one["target"]: self.volume(one["source"]) for one in service["volumes"]},
                    read_only={one["target"]: self.folder / one["source"] for one in service["configs"]})
        container = self.running[name] = Container(spec, self.folder / f"{name}.log")
        network().names.set(name, [container.address])
        for port in service["ports"]:
            self.assertEqual(port["host_ip"], "127.0.0.1", "the cluster is open")
            network().publish(int(port["published"]), lambda target=port["target"]: (container.address, target))

    def test_the_image_serves_as_any_user_and_its_health_check_tells_when(self) -> None:
        def start(name: str, *arguments: str) -> Container:
            spec = Spec([*image().config["Entrypoint"], "--set", "allow_anonymous=true", *arguments],
                        {"JANGADA_SET_NODE_POD_NAME": "log-6"}, "4711:4712", writable={DATA: self.volume(name)})
            self.running[name] = Container(spec, self.folder / f"{name}.log")
            return self.running[name]

        check = image().config["Healthcheck"]["Test"]
        alone = start("alone")
        self.await_healthy("alone", check)
        alone.exec("jangada", "produce", "events", "--create", "--value", "boxed")
        self.assertEqual(alone.exec("jangada", "consume", "events"), "boxed\n")
        self.assertIn("node is ready node=7", alone.log.read_text())
        self.assertEqual(alone.stop(60), 0)

        waiting = start("waiting", "--set", "cluster.seed_nodes=7@127.0.0.1:6092,8@absent:6092")
        self.await_healthy("waiting", [*check[:-1], "--check-alive"])
        self.assertFalse(waiting.succeeds(*check[1:]))

    def test_without_a_password_a_node_starts_and_serves_no_console(self) -> None:
        project = support.render_compose()
        project["services"]["jangada-1"]["ports"] = []
        self.up("jangada-1", project)
        self.await_healthy("jangada-1", [*image().config["Healthcheck"]["Test"][:-1], "--check-alive"])
        with self.assertRaisesRegex(urllib.error.HTTPError, "404"):
            urllib.request.urlopen(f"http://{self.running['jangada-1'].address}:8092/", timeout=60)

    def test_three_nodes_serve_their_network_and_the_host_and_restart_with_new_addresses(self) -> None:
        network()
        bucket = self.enterContext(StandIn(GATEWAY))
        project = support.render_compose(
            PASSWORD, JANGADA_BUCKET_URL=f"s3://{bucket.name}/compose", JANGADA_BUCKET_ENDPOINT=bucket.endpoint,
            JANGADA_BUCKET_ACCESS_KEY_ID=bucket.access_key, JANGADA_BUCKET_SECRET_ACCESS_KEY=bucket.secret_key)
        services = project["services"]
        for name in services:
            self.up(name, project)
        for name, service in services.items():
            self.await_healthy(name, service["healthcheck"]["test"])
        inside = Clients(["-b", "jangada-1:7092,jangada-2:7092"], ["-b", "jangada-1:9092"])
        host = Clients(["-b", "127.0.0.1:7092"], ["-b", "127.0.0.1:9092"], inside=False)
        host.jangada("topic", "create", "events", "--partitions", 3)
        inside.check_both_apis("events", "inside")
        host.check_both_apis("events", "host")
        wait_for(lambda: any("/tails/" in key for key in bucket.objects("compose/")), "the nodes upload")

        with self.assertRaisesRegex(urllib.error.HTTPError, "401"):
            urllib.request.urlopen("http://127.0.0.1:8092/", timeout=60)
        signed = {"Authorization": "Basic " + base64.b64encode(f"me:{PASSWORD}".encode()).decode()}
        request = urllib.request.Request("http://127.0.0.1:8092/", headers=signed)
        with urllib.request.urlopen(request, timeout=60) as page:
            self.assertIn(b"<html", page.read())

        with inside.load("events"):
            for name, service in services.items():
                self.assertEqual(self.running[name].stop(60), 0)
                self.running.pop(name).remove()
                self.up(name, project)
                self.await_healthy(name, service["healthcheck"]["test"])
        wait_for(lambda: self.running["jangada-1"].succeeds("jangada", "status"), "the cluster is healthy")


if __name__ == "__main__":
    support.main()
