"""A pod: a machine made of a template, whose one container has what the kubelet would give it."""

import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Optional, Union

from container import CLONE_NEWPID, PROGRAMS, Container, Volume
from machine import Machine, call
from manifests import Json, Manifests
from plan import Options, Unusable, found, program

# Those that images have, by their names, and what does as well if it is not installed.
OURS = {"wcdn-node": ["wcdn-node"], "wcdn-control-plane": ["wcdn-control-plane", "wcdn"]}
OTHERS = {"valkey": {"valkey-server": "redis-server", "valkey-cli": "redis-cli"}}

SEARCH = "search wcdn.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"


@dataclass
class Origin:
    """What a pod is made of."""

    region: str
    manifests: Manifests
    options: Options
    name_server: str


class Pod(Machine):
    """One of a StatefulSet. `revision` tells whether it is still what that wants."""

    def __init__(self, origin: Origin, workload: Json, index: int, address: str, revision: str):
        self.short_name = f"{workload['metadata']['name']}-{index}"
        super().__init__(f"{origin.region}/{self.short_name}", origin.region, address, [])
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
        self.definition = self.spec["containers"][0]
        self.folder = origin.options.home / "pods" / origin.region / self.short_name
        shutil.rmtree(self.folder, ignore_errors=True)
        self.container = self._container(origin)
        self.environment = self._environment(origin.manifests)
        self.command = self._command()
        # What the kubelet knows, and tells others.
        self.is_ready = self.is_ending = False
        self.restarts = 0

    def port(self, port: Union[int, str], protocol: str = "TCP") -> Optional[int]:
        """A port of its container by its name, or the number that it is; nothing if there is none."""
        if isinstance(port, int):
            return port
        for one in self.definition.get("ports", []):
            if one.get("name") == port and one.get("protocol", "TCP") == protocol:
                return int(one["containerPort"])
        return None

    def state(self) -> Json:
        return {"is_ready": self.is_ready, "restarts": self.restarts, "revision": self.revision}

    def start(self, log: Path) -> None:
        if os.geteuid() != 0:
            super().start(log)  # only root finds back from what follows
            return
        # What is started next is the first process of a namespace, and takes all others there with it.
        own = os.open("/proc/self/ns/pid", os.O_RDONLY)
        call("unshare", CLONE_NEWPID)
        try:
            super().start(log)
        finally:
            call("setns", own, CLONE_NEWPID)
            os.close(own)

    def send_signal(self, number: int) -> None:
        """Sends a signal to the container's process, unless it has exited."""
        if self.process:
            self.process.send_signal(number)

    def settle(self) -> None:
        self.container.enter(self.folder)

    def _container(self, origin: Origin) -> Container:
        security = {
            **self.spec.get("securityContext", {}),
            **self.definition.get("securityContext", {}),
        }
        self.folder.mkdir(mode=0o711, parents=True)
        group = security.get("fsGroup", security.get("runAsGroup", 0))
        return Container(
            self.short_name,
            programs(self.definition["image"], origin.options),
            [self._volume(origin, mount) for mount in self.definition.get("volumeMounts", [])],
            f"nameserver {origin.name_server}\n{SEARCH}",
            security.get("runAsUser", 0),
            group,
            security.get("readOnlyRootFilesystem", False),
        )

    def _volume(self, origin: Origin, mount: Json) -> Volume:
        path, name = mount["mountPath"], mount["name"]
        volumes = [one for one in self.spec.get("volumes", []) if one["name"] == name]
        claimed = {"persistentVolumeClaim": {"claimName": f"{name}-{self.short_name}"}}
        source: Json = volumes[0] if volumes else claimed
        for key, kind, what in [
            ("configMap", "ConfigMap", "name"),
            ("secret", "Secret", "secretName"),
        ]:
            if key in source:
                texts = origin.manifests.texts(kind, source[key][what])
                items = source[key].get("items") or [{"key": one, "path": one} for one in texts]
                for item in items:
                    if item["key"] not in texts:
                        raise Unusable(
                            f"{kind} {source[key][what]} has no {item['key']} for {self.name}"
                        )
                files = {item["path"]: texts[item["key"]] for item in items}
                return Volume(path, files, source[key].get("defaultMode", 0o644))
        if "persistentVolumeClaim" in source:
            claim = source["persistentVolumeClaim"]["claimName"]
            folder = origin.options.home / "state" / origin.region / claim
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
        """Variables as the kubelet gives them: those above can be named in those below."""
        known = {"PATH": f"/{PROGRAMS}:/usr/bin:/bin"}
        for one in self.definition.get("env", []):
            source = one.get("valueFrom", {})
            if "fieldRef" in source:
                value = self._field(source["fieldRef"]["fieldPath"])
            elif "secretKeyRef" in source or "configMapKeyRef" in source:
                kind = "Secret" if "secretKeyRef" in source else "ConfigMap"
                reference = source.get("secretKeyRef") or source["configMapKeyRef"]
                value = manifests.texts(kind, reference["name"])[reference["key"]].decode()
            else:
                value = expand(one.get("value", ""), known)
            known[one["name"]] = value
        return known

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
        command = self.definition.get("command") or [
            f"/{PROGRAMS}/{name_of(self.definition['image'])}"
        ]
        return [
            expand(word, self.environment) for word in command + self.definition.get("args", [])
        ]


def programs(image: str, options: Options) -> dict[str, Path]:
    """What an image has in it, by name."""
    name = name_of(image)
    if name in OURS:
        return {one: Path(program(options, one)) for one in OURS[name]}
    if name in OTHERS:
        return {one: Path(shutil.which(one) or found(other)) for one, other in OTHERS[name].items()}
    raise Unusable(
        f"the lab does not support the image {image}; supported: {', '.join([*OURS, *OTHERS])}"
    )


def name_of(image: str) -> str:
    """Without its registry, its tag and its digest."""
    return re.split("[:@]", image.split("/")[-1])[0]


def expand(text: str, variables: dict[str, str]) -> str:
    """`$(NAME)` is replaced where it is known, and stays where not."""
    return re.sub(r"\$\((\w+)\)", lambda name: variables.get(name[1], name[0]), text)
