"""A simulated Kubernetes cluster, which scales StatefulSets and performs rolling updates."""

import asyncio
import hashlib
import json
import signal
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from kubelet import Kubelet
from manifests import Json, Manifests
from plan import Options, Unusable
from pod import Pod, PodContext, image_binaries
from services import Service, Services

# Seconds between reconciliations.
RECONCILE_INTERVAL = 0.1

# Workload kinds that the lab cannot run.
UNSUPPORTED_KINDS = ("Deployment", "DaemonSet", "Job", "CronJob")


class Region:
    """The StatefulSet controller of one region.

    `start_pod` creates a pod's network namespace and kubelet, and `release_pod` removes the
    namespace. `on_change` is called when Service endpoints may have changed.
    """

    def __init__(
        self,
        name: str,
        number: int,
        options: Options,
        manifests: Manifests,
        start_pod: Callable[[Pod], Kubelet],
        release_pod: Callable[[Pod], None],
        on_change: Callable[[], None],
    ):
        self.name = name
        self.name_server = f"172.20.{number}.10"
        self.problem = ""
        self._number = number
        self._options = replace(options)
        self._start_pod = start_pod
        self._release_pod = release_pod
        self._on_change = on_change
        self._kubelets: dict[str, Kubelet] = {}
        self._pods_created = 0
        self._terminations: set[asyncio.Task[None]] = set()
        self._services = Services(number)
        self._manifests = validate_workloads(manifests)

    def update(self, manifests: Manifests, programs: str) -> None:
        """Replaces the manifests, and the directory of binaries if `programs` is not empty."""
        self._manifests = validate_workloads(manifests)
        self._options.programs = Path(programs or self._options.programs)
        self._on_change()

    async def run(self) -> None:
        """Reconciles the pods with the manifests until it is cancelled."""
        while True:
            try:
                self._reconcile()
                self.problem = ""
            except Unusable as problem:
                self.problem = str(problem)
            await asyncio.sleep(RECONCILE_INTERVAL)

    async def kill(self) -> None:
        """Kills all pods without a grace period."""
        await asyncio.gather(*(kubelet.kill() for kubelet in self._kubelets.values()))

    def destroy(self) -> None:
        """Kills all pods, and removes the manifests until the next update."""
        self._manifests = Manifests([])
        for pod in self.pods():
            pod.send_signal(signal.SIGKILL)
            self._delete_pod(pod.short_name)

    def pods(self) -> list[Pod]:
        return [kubelet.pod for kubelet in self._kubelets.values()]

    def services(self) -> list[Service]:
        return self._services.all(self._manifests, self.pods())

    def policies(self) -> list[Json]:
        return self._manifests.all("NetworkPolicy")

    def is_rolled_out(self) -> bool:
        """Returns whether all desired pods exist, are ready and have the current revision."""
        workloads = self._manifests.all("StatefulSet")
        desired = {
            name: self._revision(workload) for workload in workloads for name in pod_names(workload)
        }
        pods = self.pods()
        all_ready = all(pod.is_ready and not pod.is_terminating for pod in pods)
        return all_ready and desired == {pod.short_name: pod.revision for pod in pods}

    def _reconcile(self) -> None:
        workloads = self._manifests.all("StatefulSet")
        desired = {name for workload in workloads for name in pod_names(workload)}
        for name in self._kubelets.keys() - desired:
            self._delete_pod(name)
        for workload in workloads:
            self._reconcile_workload(workload)
        for kubelet in self._kubelets.values():
            kubelet.raise_if_failed()

    def _reconcile_workload(self, workload: Json) -> None:
        spec, revision = workload["spec"], self._revision(workload)
        is_parallel = spec.get("podManagementPolicy") == "Parallel"
        for index, name in enumerate(pod_names(workload)):
            if name not in self._kubelets:
                self._create_pod(workload, index, revision)
            if not is_parallel and not self._kubelets[name].pod.is_ready:
                return
        # Update from the highest ordinal down, waiting until each pod is ready for minReadySeconds.
        for name in reversed(pod_names(workload)):
            if self._kubelets[name].pod.revision != revision:
                self._delete_pod(name)
                return
            if not self._kubelets[name].is_ready_for(spec.get("minReadySeconds", 0)):
                return

    def _revision(self, workload: Json) -> str:
        """Returns a hash of the pod template and the paths and timestamps of its binaries."""
        template = workload["spec"]["template"]
        files = image_binaries(template["spec"]["containers"][0]["image"], self._options).values()
        parts = [template, [(str(file), file.stat().st_mtime_ns) for file in files]]
        return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:10]

    def _create_pod(self, workload: Json, index: int, revision: str) -> None:
        # A new pod has a new address.
        address = f"172.16.{self._number}.{10 + self._pods_created % 240}"
        self._pods_created += 1
        context = PodContext(self.name, self._manifests, self._options, self.name_server)
        pod = Pod(context, workload, index, address, revision)
        self._kubelets[pod.short_name] = self._start_pod(pod)
        self._on_change()

    def _delete_pod(self, name: str) -> None:
        kubelet = self._kubelets[name]
        if kubelet.pod.is_terminating:
            return
        kubelet.pod.is_terminating = True

        async def terminate() -> None:
            await kubelet.terminate()
            del self._kubelets[name]
            self._release_pod(kubelet.pod)
            self._on_change()

        task = asyncio.ensure_future(terminate())
        self._terminations.add(task)
        task.add_done_callback(self._terminations.discard)


def validate_workloads(manifests: Manifests) -> Manifests:
    """Rejects unsupported workloads. Helm hooks are allowed, but the lab does not run them."""
    for kind in UNSUPPORTED_KINDS:
        for workload in manifests.all(kind):
            if "helm.sh/hook" not in workload["metadata"].get("annotations", {}):
                raise Unusable(
                    f"{workload['metadata']['name']} is a {kind}; the lab supports only StatefulSets"
                )
    return manifests


def pod_names(workload: Json) -> list[str]:
    """Returns the names of a StatefulSet's pods."""
    return [
        f"{workload['metadata']['name']}-{index}" for index in range(workload["spec"]["replicas"])
    ]
