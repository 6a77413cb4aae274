"""Plays the kubelet and the StatefulSet's controller for a rendered chart: commands, variables, volumes, probes."""

import os
import pathlib
import re
import ssl
import urllib.request
from typing import Any

from tests.deploy.container import Container, Spec, image, new_volume
from tests.deploy.network import LATE_SECONDS, network
from tests.deploy.support import NAMESPACE, RELEASE, Manifest, render, wait_for

DOMAIN = f"{NAMESPACE}.svc.cluster.local"
SERVICE = f"{RELEASE}.{DOMAIN}"
ZONE_LABEL = "metadata.labels['topology.kubernetes.io/zone']"


class Pods:
    """Pod i stands in zone i % 3. A container that exits is not started again: no test expects one to."""

    def __init__(self, folder: pathlib.Path, secrets: dict[str, dict[str, bytes]]) -> None:
        self.folder, self._secrets = folder, secrets
        self.running: dict[int, Container] = {}
        self._ready: set[int] = set()
        self._objects: dict[tuple[str, str], Manifest] = {}
        network().names.clear()

    @property
    def _stateful_set(self) -> Manifest:
        return self._objects["StatefulSet", RELEASE]["spec"]

    @property
    def _container(self) -> Manifest:
        return self._stateful_set["template"]["spec"]["containers"][0]

    def apply(self, values: dict[str, Any]) -> None:
        """As `helm upgrade --install` with a pod template that stays: pods come and go, and mounted files change."""
        self._objects = render(values)
        for ordinal in [ordinal for ordinal in self.running if ordinal >= self._stateful_set["replicas"]]:
            self.delete(ordinal)
        self._mounted(self._stateful_set["template"]["spec"])
        for ordinal in range(self._stateful_set["replicas"]):
            if ordinal not in self.running:
                self.create(ordinal)
        for (kind, _), service in self._objects.items():
            if kind == "Service" and service["spec"].get("type") == "NodePort":
                for port in service["spec"]["ports"]:
                    self._publish(service["spec"]["selector"], port)

    def name_of(self, ordinal: int) -> str:
        headless = self._objects["Service", self._stateful_set["serviceName"]]
        assert headless["spec"]["publishNotReadyAddresses"], "a pod that is not ready would have no name"
        return f"{RELEASE}-{ordinal}.{headless['metadata']['name']}.{DOMAIN}"

    def volume(self, ordinal: int) -> pathlib.Path:
        return self.folder / f"data-{RELEASE}-{ordinal}"

    def create(self, ordinal: int, name_late: float = LATE_SECONDS) -> None:
        pod = self._stateful_set["template"]["spec"]
        if not self.volume(ordinal).exists():
            new_volume(self.volume(ordinal), (0, pod["securityContext"]["fsGroup"]), 0o2775)
        fields = {"metadata.name": f"{RELEASE}-{ordinal}", ZONE_LABEL: f"zone-{ordinal % 3}"}
        (claim,) = self._stateful_set["volumeClaimTemplates"]
        spec = self._spec(pod, fields, {claim["metadata"]["name"]: self.volume(ordinal)})
        self.running[ordinal] = Container(spec, self.folder / f"{RELEASE}-{ordinal}.log")
        network().names.set(self.name_of(ordinal), [self.running[ordinal].address], name_late)

    def delete(self, ordinal: int, gracefully: bool = True) -> None:
        container = self.running.pop(ordinal)
        self._set_ready(self._ready - {ordinal})
        if gracefully and container.exit_code is None:
            code = container.stop(self._stateful_set["template"]["spec"]["terminationGracePeriodSeconds"])
            assert code == 0, f"pod {ordinal} has exited with {code} on SIGTERM"
        container.remove()
        network().names.set(self.name_of(ordinal), [], late=1)

    def close(self) -> None:
        for ordinal in list(self.running):
            self.delete(ordinal, gracefully=False)

    def run_job(self) -> int:
        """The exit code of the chart's Job."""
        (job,) = (one for (kind, _), one in self._objects.items() if kind == "Job")
        container = Container(self._spec(job["spec"]["template"]["spec"], {}, {}), self.folder / "job.log")
        try:
            wait_for(lambda: container.exit_code is not None, "the Job ends")
        finally:
            container.remove()
        return container.exit_code

    def passes(self, ordinal: int, kind: str) -> bool:
        container, probe = self.running[ordinal], self._container[kind]
        assert container.exit_code is None, f"pod {ordinal} has exited with {container.exit_code}"
        if "exec" in probe:
            return container.succeeds(*probe["exec"]["command"])
        get = probe["httpGet"]
        any_certificate = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # as the kubelet takes it
        any_certificate.check_hostname, any_certificate.verify_mode = False, ssl.CERT_NONE
        try:
            urllib.request.urlopen(f"{get['scheme'].lower()}://{container.address}:{self._port(get['port'])}{get['path']}",
                                   timeout=probe["timeoutSeconds"], context=any_certificate).close()
        except OSError:
            return False
        return True

    def await_started(self, *ordinals: int) -> None:
        wait_for(lambda: all(self.passes(one, "startupProbe") for one in ordinals), f"pods {ordinals} have started")

    def await_ready(self, *ordinals: int) -> None:
        for ordinal in ordinals or tuple(self.running):
            self.await_started(ordinal)
            wait_for(lambda one=ordinal: self.passes(one, "readinessProbe"), f"pod {ordinal} is ready")
            assert self.passes(ordinal, "livenessProbe")
            self._set_ready(self._ready | {ordinal})

    def _set_ready(self, ordinals: set[int]) -> None:
        """The Service's name leads to the ready pods themselves, since there is no proxy for a virtual address."""
        self._ready = ordinals
        network().names.set(SERVICE, [self.running[one].address for one in sorted(ordinals)], late=0)

    def _port(self, name: str) -> int:
        return next(port["containerPort"] for port in self._container["ports"] if port["name"] == name)

    def _publish(self, selector: dict[str, str], port: Manifest) -> None:
        pod = selector.get("statefulset.kubernetes.io/pod-name")

        def target() -> tuple[str, int]:
            ordinal = int(pod.rpartition("-")[2]) if pod else sorted(self._ready)[0]
            return self.running[ordinal].address, self._port(port["targetPort"])
        network().publish(port["nodePort"], target)

    def _mounted(self, pod: Manifest) -> dict[str, pathlib.Path]:
        """Writes the pod's ConfigMaps and Secrets, and names their folders."""
        folders = {}
        for volume in pod["volumes"]:
            if "secret" in volume:
                files, mode = self._secrets[volume["secret"]["secretName"]], volume["secret"]["defaultMode"]
            else:
                data = self._objects["ConfigMap", volume["configMap"]["name"]]["data"]
                files, mode = {name: text.encode() for name, text in data.items()}, 0o644
            folder = folders[volume["name"]] = self.folder / volume["name"]
            folder.mkdir(exist_ok=True)
            for name, content in files.items():
                (folder / "new").write_bytes(content)
                (folder / "new").chmod(mode)
                os.chown(folder / "new", 0, pod["securityContext"]["fsGroup"])
                (folder / "new").rename(folder / name)
        return folders

    def _spec(self, pod: Manifest, fields: dict[str, str], claims: dict[str, pathlib.Path]) -> Spec:
        (container,), context = pod["containers"], pod["securityContext"]
        assert container["image"] == image().name
        environment: dict[str, str] = {}
        for variable in container.get("env", []):
            environment[variable["name"]] = (
                fields[variable["valueFrom"]["fieldRef"]["fieldPath"]] if "valueFrom" in variable
                else re.sub(r"\$\((\w+)\)", lambda named: environment[named[1]], variable["value"]))
        spec = Spec(container.get("command", image().config["Entrypoint"]) + container.get("args", []), environment,
                    f"{context['runAsUser']}:{context['runAsGroup']}", extra_group=context["fsGroup"])
        folders = self._mounted(pod) | claims
        for mount in container["volumeMounts"]:
            (spec.read_only if mount.get("readOnly") else spec.writable)[mount["mountPath"]] = folders[mount["name"]]
        return spec
