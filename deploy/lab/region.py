"""A region as a cluster of Kubernetes: it has as many pods as its StatefulSets want, and replaces those
that are old one after the other.
"""

import asyncio
import hashlib
import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from kubelet import Kubelet
from manifests import Json, Manifests
from plan import Options, Unusable
from pod import Origin, Pod, programs
from services import Service, Services

# How often it is looked whether there is something to do.
TICK = 0.1

# Kinds that would be workloads, too.
LACKING = ("Deployment", "DaemonSet", "Job", "CronJob")


class Region:
    """`hire` gives a pod its machine and somebody who looks after it; `dismiss` takes the machine back;
    `changed` is called when services may lead elsewhere."""

    def __init__(
        self,
        name: str,
        number: int,
        options: Options,
        manifests: Manifests,
        hire: Callable[[Pod], Kubelet],
        dismiss: Callable[[Pod], None],
        changed: Callable[[], None],
    ):
        self.name = name
        self.name_server = f"172.20.{number}.10"
        self.problem = ""
        self._number = number
        self._options = replace(options)
        self._hire = hire
        self._dismiss = dismiss
        self._changed = changed
        self._kubelets: dict[str, Kubelet] = {}
        self._pods_so_far = 0
        self._endings: set[asyncio.Task[None]] = set()
        self._services = Services(number)
        self._manifests = known(manifests)

    def update(self, manifests: Manifests, programs: str) -> None:
        """Takes others, and the programs of another folder if one is named."""
        self._manifests = known(manifests)
        self._options.programs = Path(programs or self._options.programs)
        self._changed()

    async def keep(self) -> None:
        """Does what manifests want, for as long as it runs."""
        while True:
            try:
                self._look()
                self.problem = ""
            except Unusable as problem:
                self.problem = str(problem)
            await asyncio.sleep(TICK)

    async def kill(self) -> None:
        """Ends all pods without a word."""
        await asyncio.gather(*(kubelet.kill() for kubelet in self._kubelets.values()))

    def pods(self) -> list[Pod]:
        return [kubelet.pod for kubelet in self._kubelets.values()]

    def services(self) -> list[Service]:
        return self._services.all(self._manifests, self.pods())

    def policies(self) -> list[Json]:
        return self._manifests.all("NetworkPolicy")

    def is_settled(self) -> bool:
        """Whether all pods are there, ready, and as they should be."""
        workloads = self._manifests.all("StatefulSet")
        wanted = {
            name: self._revision(workload) for workload in workloads for name in names(workload)
        }
        pods = self.pods()
        settled = all(pod.is_ready and not pod.is_ending for pod in pods)
        return settled and wanted == {pod.short_name: pod.revision for pod in pods}

    def _look(self) -> None:
        workloads = self._manifests.all("StatefulSet")
        wanted = {name for workload in workloads for name in names(workload)}
        for name in self._kubelets.keys() - wanted:
            self._end(name)
        for workload in workloads:
            self._keep(workload)
        for kubelet in self._kubelets.values():
            kubelet.check()

    def _keep(self, workload: Json) -> None:
        spec, revision = workload["spec"], self._revision(workload)
        is_parallel = spec.get("podManagementPolicy") == "Parallel"
        for index, name in enumerate(names(workload)):
            if name not in self._kubelets:
                self._begin(workload, index, revision)
            if not is_parallel and not self._kubelets[name].pod.is_ready:
                return
        # An update begins with the last one, and goes on once that has been ready for long enough.
        for name in reversed(names(workload)):
            if self._kubelets[name].pod.revision != revision:
                self._end(name)
                return
            if not self._kubelets[name].has_been_ready(spec.get("minReadySeconds", 0)):
                return

    def _revision(self, workload: Json) -> str:
        """Changes with the template, and with the programs of its image."""
        template = workload["spec"]["template"]
        files = programs(template["spec"]["containers"][0]["image"], self._options).values()
        parts = [template, [(str(file), file.stat().st_mtime_ns) for file in files]]
        return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:10]

    def _begin(self, workload: Json, index: int, revision: str) -> None:
        # A new pod has a new address.
        address = f"172.16.{self._number}.{10 + self._pods_so_far % 240}"
        self._pods_so_far += 1
        origin = Origin(self.name, self._manifests, self._options, self.name_server)
        pod = Pod(origin, workload, index, address, revision)
        self._kubelets[pod.short_name] = self._hire(pod)
        self._changed()

    def _end(self, name: str) -> None:
        kubelet = self._kubelets[name]
        if kubelet.pod.is_ending:
            return
        kubelet.pod.is_ending = True

        async def end() -> None:
            await kubelet.end()
            del self._kubelets[name]
            self._dismiss(kubelet.pod)
            self._changed()

        ending = asyncio.ensure_future(end())
        self._endings.add(ending)
        ending.add_done_callback(self._endings.discard)


def known(manifests: Manifests) -> Manifests:
    """Fails if there are workloads in them that the lab would leave out. It does not run Helm hooks."""
    for kind in LACKING:
        for one in manifests.all(kind):
            if "helm.sh/hook" not in one["metadata"].get("annotations", {}):
                raise Unusable(
                    f"{one['metadata']['name']} is a {kind}; the lab supports only StatefulSets"
                )
    return manifests


def names(workload: Json) -> list[str]:
    """Those of its pods."""
    return [
        f"{workload['metadata']['name']}-{index}" for index in range(workload["spec"]["replicas"])
    ]
