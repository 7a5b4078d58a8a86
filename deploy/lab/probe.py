"""Kubernetes startup, readiness and liveness probes."""

import asyncio
import contextlib
import os
import subprocess
from collections.abc import Awaitable, Callable
from typing import Optional

from container import join
from machine import Machine, enter
from manifests import Json
from plan import Unusable
from pod import Pod

POLL_INTERVAL = 0.02

# Opens a connection to a port of a machine.
Connect = Callable[
    [Machine, Optional[int]], Awaitable[tuple[asyncio.StreamReader, asyncio.StreamWriter]]
]


class Probe:
    """A periodic health check. `connect` opens a connection to a machine's port."""

    def __init__(self, pod: Pod, settings: Json, connect: Connect):
        self._pod = pod
        self._settings = settings
        self._connect = connect
        self._period = settings.get("periodSeconds", 10)
        self._failure_threshold = settings.get("failureThreshold", 3)
        self._success_threshold = settings.get("successThreshold", 1)
        self._next_run = asyncio.get_running_loop().time() + settings.get("initialDelaySeconds", 0)

    async def succeeds(self) -> bool:
        """Returns whether the probe succeeds before it reaches the failure threshold."""
        for _ in range(self._failure_threshold):
            if await self._run_when_due():
                return True
        return False

    async def wait_for_result(self, result: bool) -> None:
        """Waits until enough consecutive checks have this result to reach its threshold."""
        consecutive = 0
        while consecutive < (self._success_threshold if result else self._failure_threshold):
            consecutive = consecutive + 1 if await self._run_when_due() == result else 0

    async def _run_when_due(self) -> bool:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(self._next_run - loop.time())
        self._next_run = loop.time() + self._period
        with contextlib.suppress(OSError, EOFError, asyncio.TimeoutError):
            return await asyncio.wait_for(self._check(), self._settings.get("timeoutSeconds", 1))
        return False

    async def _check(self) -> bool:
        if "exec" in self._settings:
            return await exec_in_container(self._pod, self._settings["exec"]["command"]) == 0
        if "httpGet" not in self._settings:
            raise Unusable(
                f"{self._pod.name} has a probe that the lab does not support: {self._settings}"
            )
        http_get = self._settings["httpGet"]
        reader, writer = await self._connect(self._pod, self._pod.port(http_get["port"]))
        with contextlib.closing(writer):
            host = f"host: {self._pod.address}\r\nconnection: close"
            writer.write(f"GET {http_get.get('path', '/')} HTTP/1.1\r\n{host}\r\n\r\n".encode())
            status = (await reader.readexactly(12))[9:]
            return b"200" <= status < b"400"


async def exec_in_container(pod: Pod, command: list[str]) -> int:
    """Runs a command in the container, and returns its exit status."""
    assert pod.process, "the container has been started"
    pidfd = pod.container.open_pidfd(pod.process.pid)

    def enter_container() -> None:
        enter(pod.namespace)
        join(pidfd, pod.container.user, pod.container.group)

    try:
        # The lab has one thread, and only the child may enter the container's namespaces.
        process = subprocess.Popen(  # noqa: ASYNC220
            command,
            env=pod.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            preexec_fn=enter_container,  # noqa: PLW1509
        )
    finally:
        os.close(pidfd)
    try:
        while process.poll() is None:
            await asyncio.sleep(POLL_INTERVAL)
    finally:
        if process.returncode is None:
            process.kill()
            process.wait()
    return process.returncode
