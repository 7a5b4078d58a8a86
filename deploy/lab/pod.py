"""A simulated pod: a machine that runs the single container of a pod template."""

import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Optional, Union

from container import BIN_DIR, CLONE_NEWPID, Container, Volume
from machine import Machine, call
from manifests import Json, Manifests
from plan import Options, Unusable, found, program

# The binaries in each image. Third-party binaries have a fallback, used if they are not installed.
WCDN_IMAGES = {
    "wcdn-node": ["wcdn-node", "wcdn-image"],
    "wcdn-control-plane": ["wcdn-control-plane", "wcdn"],
}
THIRD_PARTY_IMAGES = {"valkey": {"valkey-server": "redis-server", "valkey-cli": "redis-cli"}}

DNS_SEARCH = "search wcdn.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"


@dataclass
class PodContext:
    """The region's settings that are needed to create a pod."""

    region: str
    manifests: Manifests
    options: Options
    name_server: str


class Pod(Machine):
    """A StatefulSet replica. `revision` identifies the template and binaries that it runs."""

    def __init__(
        self, context: PodContext, workload: Json, index: int, address: str, revision: str
    ):
        self.short_name = f"{workload['metadata']['name']}-{index}"
        super().__init__(f"{context.region}/{self.short_name}", context.region, address, [])
        self.netmask = "128.0.0.0"
        self.revision = revision
        template = workload["spec"]["template"]
        self.spec = template["spec"]
        self.subdomain = workload["spec"]["serviceName"]
        self.labels: dict[str, str] = {
            **template["metadata"]["labels"],
            "apps.kubernetes.io/pod-index": str(index),
            "statefulset.kubernetes.io/pod-name": self.short_name,
        }
        if len(self.spec["containers"]) != 1 or "initContainers" in self.spec:
            raise Unusable(f"{self.name} has several containers; the lab supports one per pod")
        if self.spec.get("hostNetwork"):
            raise Unusable(f"{self.name} uses hostNetwork, which the lab does not support")
        self.container_spec = self.spec["containers"][0]
        self.folder = context.options.home / "pods" / context.region / self.short_name
        shutil.rmtree(self.folder, ignore_errors=True)
        self.container = self._container(context)
        self.environment = self._environment(context.manifests)
        self.command = self._command()
        # Status, which the kubelet maintains.
        self.is_ready = self.is_terminating = False
        self.restarts = 0

    def port(self, port: Union[int, str], protocol: str = "TCP") -> Optional[int]:
        """Resolves a container port's name or number. Returns None for an unknown name."""
        if isinstance(port, int):
            return port
        for entry in self.container_spec.get("ports", []):
            if entry.get("name") == port and entry.get("protocol", "TCP") == protocol:
                return int(entry["containerPort"])
        return None

    def state(self) -> Json:
        return {"is_ready": self.is_ready, "restarts": self.restarts, "revision": self.revision}

    def start(self, log: Path) -> None:
        if os.geteuid() != 0:
            super().start(log)  # only root can return to the original PID namespace
            return
        # The next child is PID 1 of a new namespace, so its descendants are killed when it exits.
        original_namespace = os.open("/proc/self/ns/pid", os.O_RDONLY)
        call("unshare", CLONE_NEWPID)
        try:
            super().start(log)
        finally:
            call("setns", original_namespace, CLONE_NEWPID)
            os.close(original_namespace)

    def send_signal(self, number: int) -> None:
        """Sends a signal to the container's process, unless it has exited."""
        if self.process:
            self.process.send_signal(number)

    def settle(self) -> None:
        self.container.enter(self.folder)

    def _container(self, context: PodContext) -> Container:
        security = {
            **self.spec.get("securityContext", {}),
            **self.container_spec.get("securityContext", {}),
        }
        self.folder.mkdir(mode=0o711, parents=True)
        group = security.get("fsGroup", security.get("runAsGroup", 0))
        return Container(
            self.short_name,
            image_binaries(self.container_spec["image"], context.options),
            [self._volume(context, mount) for mount in self.container_spec.get("volumeMounts", [])],
            f"nameserver {context.name_server}\n{DNS_SEARCH}",
            security.get("runAsUser", 0),
            group,
            security.get("readOnlyRootFilesystem", False),
        )

    def _volume(self, context: PodContext, mount: Json) -> Volume:
        path, name = mount["mountPath"], mount["name"]
        volumes = [volume for volume in self.spec.get("volumes", []) if volume["name"] == name]
        default_claim = {"persistentVolumeClaim": {"claimName": f"{name}-{self.short_name}"}}
        source: Json = volumes[0] if volumes else default_claim
        for key, kind, name_field in [
            ("configMap", "ConfigMap", "name"),
            ("secret", "Secret", "secretName"),
        ]:
            if key in source:
                data = context.manifests.data(kind, source[key][name_field])
                items = source[key].get("items") or [{"key": name, "path": name} for name in data]
                for item in items:
                    if item["key"] not in data:
                        raise Unusable(
                            f"{kind} {source[key][name_field]} has no {item['key']} for {self.name}"
                        )
                files = {item["path"]: data[item["key"]] for item in items}
                return Volume(path, files, source[key].get("defaultMode", 0o644))
        if "persistentVolumeClaim" in source:
            claim = source["persistentVolumeClaim"]["claimName"]
            folder = context.options.home / "state" / context.region / claim
        elif "emptyDir" in source:
            folder = self.folder.with_name(f"{self.short_name}.{name}")
            shutil.rmtree(folder, ignore_errors=True)
        else:
            raise Unusable(
                f"{self.name} has a volume {name} of a type that the lab does not support: {source}"
            )
        folder.mkdir(parents=True, exist_ok=True)
        return Volume(path, folder=folder)

    def _environment(self, manifests: Manifests) -> dict[str, str]:
        """Returns the container's environment. A variable can reference earlier ones."""
        variables = {"PATH": f"/{BIN_DIR}:/usr/bin:/bin"}
        if any(it["name"] == "disk-cache" for it in self.container_spec.get("volumeMounts", [])):
            # Edges preallocate their caches, and all of the lab's volumes share one disk.
            variables["WCDN_CACHE__DISK__SIZE"] = "128 MiB"
        for entry in self.container_spec.get("env", []):
            source = entry.get("valueFrom", {})
            if "fieldRef" in source:
                value = self._field(source["fieldRef"]["fieldPath"])
            elif "secretKeyRef" in source or "configMapKeyRef" in source:
                kind = "Secret" if "secretKeyRef" in source else "ConfigMap"
                reference = source.get("secretKeyRef") or source["configMapKeyRef"]
                value = manifests.data(kind, reference["name"])[reference["key"]].decode()
            else:
                value = expand(entry.get("value", ""), variables)
            variables[entry["name"]] = value
        return variables

    def _field(self, path: str) -> str:
        label = re.fullmatch(r"metadata\.labels\['(.+)'\]", path)
        if label:
            return self.labels.get(label[1], "")
        fields = {"metadata.name": self.short_name, "status.podIP": self.address}
        fields |= {"metadata.namespace": "wcdn", "spec.nodeName": self.place}
        if path not in fields:
            raise Unusable(
                f"{self.name} references the field {path}, which the lab does not support"
            )
        return fields[path]

    def _command(self) -> list[str]:
        command = self.container_spec.get("command") or [
            f"/{BIN_DIR}/{image_name(self.container_spec['image'])}"
        ]
        return [
            expand(argument, self.environment)
            for argument in command + self.container_spec.get("args", [])
        ]


def image_binaries(image: str, options: Options) -> dict[str, Path]:
    """Returns the host paths of an image's binaries, by name."""
    name = image_name(image)
    if name in WCDN_IMAGES:
        return {
            binary: Path(program(options, binary))
            for binary in WCDN_IMAGES[name]
            # An upgrade may start from a version that has no image worker.
            if binary != "wcdn-image" or (options.programs / binary).exists()
        }
    if name in THIRD_PARTY_IMAGES:
        return {
            binary: Path(shutil.which(binary) or found(fallback))
            for binary, fallback in THIRD_PARTY_IMAGES[name].items()
        }
    raise Unusable(
        f"the lab does not support the image {image}; supported: {', '.join([*WCDN_IMAGES, *THIRD_PARTY_IMAGES])}"
    )


def image_name(image: str) -> str:
    """Returns an image's name without its registry, tag or digest."""
    return re.split("[:@]", image.split("/")[-1])[0]


def expand(text: str, variables: dict[str, str]) -> str:
    """Expands `$(NAME)` references. Unknown names are left unchanged."""
    return re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), text)
