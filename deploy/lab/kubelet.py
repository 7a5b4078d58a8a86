"""What the kubelet does for a pod: starts its container, asks how it is, starts it again, and ends it."""

import asyncio
import contextlib
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from manifests import Json
from plan import Unusable
from pod import Pod
from probe import Connect, Probe, run_inside

# Seconds until a container that ended is started again: at once, then later and later.
FIRST_BACK_OFF, MAX_BACK_OFF = 10.0, 300.0

# How often it is looked whether a process has ended.
GLANCE = 0.05


class Kubelet:
    """Looks after one pod. `connect` opens a connection to a port of a machine; `changed` is called when
    the pod gets ready, and when it is so no longer."""

    def __init__(self, pod: Pod, log: Path, connect: Connect, changed: Callable[[], None]):
        self.pod = pod
        self._log = log
        self._connect = connect
        self._changed = changed
        self._ready_since = 0.0
        self._life = asyncio.ensure_future(self._live())

    async def end(self) -> None:
        """As when a pod is deleted: others learn of it while it is asked to end."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self.pod.spec.get("terminationGracePeriodSeconds", 30)
        self.pod.is_ending = True
        self._changed()
        hook = self.pod.definition.get("lifecycle", {}).get("preStop")
        if hook and self.pod.runs():
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._before_its_end(hook), deadline - loop.time())
        self.pod.send_signal(signal.SIGTERM)
        while self.pod.runs() and loop.time() < deadline:
            await asyncio.sleep(GLANCE)
        await self.kill()

    async def kill(self) -> None:
        """Its end without a word."""
        self.pod.is_ending = True
        self._life.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._life
        if self.pod.process:
            self.pod.process.kill()
            self.pod.process.wait()

    def has_been_ready(self, seconds: float) -> bool:
        age = asyncio.get_running_loop().time() - self._ready_since
        return self.pod.is_ready and not self.pod.is_ending and age >= seconds

    def check(self) -> None:
        """Fails as the task did that looks after the pod, if it has."""
        if self._life.done() and not self._life.cancelled():
            self._life.result()

    async def _live(self) -> None:
        back_off = 0.0
        while not self.pod.is_ending:
            self.pod.start(self._log)
            watch = asyncio.ensure_future(self._watch())
            try:
                while self.pod.runs():
                    await asyncio.sleep(GLANCE)
                    if watch.done():
                        watch.result()
            finally:
                watch.cancel()
                self._is_ready(False)
            if not self.pod.is_ending:
                await asyncio.sleep(back_off)
                back_off = min(max(2 * back_off, FIRST_BACK_OFF), MAX_BACK_OFF)
                self.pod.restarts += 1

    async def _watch(self) -> None:
        """Asks by its probes. A container that does not start or live is killed, and so started again."""
        startup, readiness, liveness = map(
            self._probe, ("startupProbe", "readinessProbe", "livenessProbe")
        )
        if startup and not await startup.succeeds():
            self.pod.send_signal(signal.SIGKILL)
            return
        await asyncio.gather(self._follow(readiness), self._let_live(liveness))

    async def _follow(self, readiness: Optional[Probe]) -> None:
        while readiness:
            await readiness.until(True)
            self._is_ready(True)
            await readiness.until(False)
            self._is_ready(False)
        self._is_ready(True)

    async def _let_live(self, liveness: Optional[Probe]) -> None:
        if liveness:
            await liveness.until(False)
            if not self.pod.is_ending:
                self.pod.send_signal(signal.SIGKILL)

    def _is_ready(self, is_ready: bool) -> None:
        if is_ready != self.pod.is_ready:
            self.pod.is_ready = is_ready
            self._ready_since = asyncio.get_running_loop().time()
            self._changed()

    def _probe(self, name: str) -> Optional[Probe]:
        settings = self.pod.definition.get(name)
        return Probe(self.pod, settings, self._connect) if settings else None

    async def _before_its_end(self, hook: Json) -> None:
        if "sleep" in hook:
            await asyncio.sleep(hook["sleep"]["seconds"])
        elif "exec" in hook:
            await run_inside(self.pod, hook["exec"]["command"])
        else:
            raise Unusable(
                f"{self.pod.name} has a preStop hook that the lab does not support: {hook}"
            )
