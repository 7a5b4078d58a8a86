"""A simulated kubelet, which starts, probes, restarts and terminates a pod's container."""

import asyncio
import contextlib
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from manifests import Json
from plan import Unusable
from pod import Pod
from probe import Connect, Probe, exec_in_container

# Restart backoff, in seconds. The first restart is immediate.
INITIAL_BACKOFF, MAX_BACKOFF = 10.0, 300.0

# Seconds between checks for process exit.
POLL_INTERVAL = 0.05


class Kubelet:
    """Supervisor of one pod.

    `connect` opens a connection to a machine's port. `on_change` is called when the pod's readiness
    changes or it starts terminating.
    """

    def __init__(self, pod: Pod, log: Path, connect: Connect, on_change: Callable[[], None]):
        self.pod = pod
        self._log = log
        self._connect = connect
        self._on_change = on_change
        self._ready_since = 0.0
        self._supervisor = asyncio.ensure_future(self._supervise())

    async def terminate(self) -> None:
        """Terminates the pod gracefully. As in Kubernetes, its endpoints are removed concurrently."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self.pod.spec.get("terminationGracePeriodSeconds", 30)
        self.pod.is_terminating = True
        self._on_change()
        hook = self.pod.container_spec.get("lifecycle", {}).get("preStop")
        if hook and self.pod.runs():
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._run_pre_stop_hook(hook), deadline - loop.time())
        self.pod.send_signal(signal.SIGTERM)
        while self.pod.runs() and loop.time() < deadline:
            await asyncio.sleep(POLL_INTERVAL)
        await self.kill()

    async def kill(self) -> None:
        """Kills the pod without a grace period."""
        self.pod.is_terminating = True
        self._supervisor.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._supervisor
        if self.pod.process:
            self.pod.process.kill()
            self.pod.process.wait()

    def is_ready_for(self, seconds: float) -> bool:
        age = asyncio.get_running_loop().time() - self._ready_since
        return self.pod.is_ready and not self.pod.is_terminating and age >= seconds

    def raise_if_failed(self) -> None:
        """Raises the supervisor task's exception, if it has failed."""
        if self._supervisor.done() and not self._supervisor.cancelled():
            self._supervisor.result()

    async def _supervise(self) -> None:
        backoff = 0.0
        while not self.pod.is_terminating:
            self.pod.start(self._log)
            probes = asyncio.ensure_future(self._run_probes())
            try:
                while self.pod.runs():
                    await asyncio.sleep(POLL_INTERVAL)
                    if probes.done():
                        probes.result()
            finally:
                probes.cancel()
                self._set_ready(False)
            if not self.pod.is_terminating:
                await asyncio.sleep(backoff)
                backoff = min(max(2 * backoff, INITIAL_BACKOFF), MAX_BACKOFF)
                self.pod.restarts += 1

    async def _run_probes(self) -> None:
        """Runs the probes. A failed startup or liveness probe kills the container, which restarts."""
        startup, readiness, liveness = map(
            self._probe, ("startupProbe", "readinessProbe", "livenessProbe")
        )
        if startup and not await startup.succeeds():
            self.pod.send_signal(signal.SIGKILL)
            return
        await asyncio.gather(self._track_readiness(readiness), self._enforce_liveness(liveness))

    async def _track_readiness(self, readiness: Optional[Probe]) -> None:
        while readiness:
            await readiness.wait_for_result(True)
            self._set_ready(True)
            await readiness.wait_for_result(False)
            self._set_ready(False)
        self._set_ready(True)

    async def _enforce_liveness(self, liveness: Optional[Probe]) -> None:
        if liveness:
            await liveness.wait_for_result(False)
            if not self.pod.is_terminating:
                self.pod.send_signal(signal.SIGKILL)

    def _set_ready(self, is_ready: bool) -> None:
        if is_ready != self.pod.is_ready:
            self.pod.is_ready = is_ready
            self._ready_since = asyncio.get_running_loop().time()
            self._on_change()

    def _probe(self, name: str) -> Optional[Probe]:
        settings = self.pod.container_spec.get(name)
        return Probe(self.pod, settings, self._connect) if settings else None

    async def _run_pre_stop_hook(self, hook: Json) -> None:
        if "sleep" in hook:
            await asyncio.sleep(hook["sleep"]["seconds"])
        elif "exec" in hook:
            await exec_in_container(self.pod, hook["exec"]["command"])
        else:
            raise Unusable(
                f"{self.pod.name} has a preStop hook that the lab does not support: {hook}"
            )
