"""A question that is asked of a container again and again, by the numbers of a manifest."""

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

GLANCE = 0.02

# Opens a connection to a port of a machine.
Connect = Callable[
    [Machine, Optional[int]], Awaitable[tuple[asyncio.StreamReader, asyncio.StreamWriter]]
]


class Probe:
    """Counts answers. `connect` opens a connection to a port of a machine."""

    def __init__(self, pod: Pod, settings: Json, connect: Connect):
        self._pod = pod
        self._settings = settings
        self._connect = connect
        self._period = settings.get("periodSeconds", 10)
        self._failures = settings.get("failureThreshold", 3)
        self._successes = settings.get("successThreshold", 1)
        self._next = asyncio.get_running_loop().time() + settings.get("initialDelaySeconds", 0)

    async def succeeds(self) -> bool:
        """Whether it does at last, before it has failed too often."""
        for _ in range(self._failures):
            if await self._ask():
                return True
        return False

    async def until(self, answer: bool) -> None:
        """Returns once enough answers in a row are this one."""
        in_a_row = 0
        while in_a_row < (self._successes if answer else self._failures):
            in_a_row = in_a_row + 1 if await self._ask() == answer else 0

    async def _ask(self) -> bool:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(self._next - loop.time())
        self._next = loop.time() + self._period
        with contextlib.suppress(OSError, EOFError, asyncio.TimeoutError):
            return await asyncio.wait_for(self._answer(), self._settings.get("timeoutSeconds", 1))
        return False

    async def _answer(self) -> bool:
        if "exec" in self._settings:
            return await run_inside(self._pod, self._settings["exec"]["command"]) == 0
        if "httpGet" not in self._settings:
            raise Unusable(
                f"{self._pod.name} has a probe that the lab does not support: {self._settings}"
            )
        question = self._settings["httpGet"]
        reader, writer = await self._connect(self._pod, self._pod.port(question["port"]))
        with contextlib.closing(writer):
            host = f"host: {self._pod.address}\r\nconnection: close"
            writer.write(f"GET {question.get('path', '/')} HTTP/1.1\r\n{host}\r\n\r\n".encode())
            status = (await reader.readexactly(12))[9:]
            return b"200" <= status < b"400"


async def run_inside(pod: Pod, command: list[str]) -> int:
    """Runs a program in the container, and returns how it ended."""
    assert pod.process, "the container has been started"
    view = pod.container.view(pod.process.pid)

    def inside() -> None:
        enter(pod.namespace)
        join(view, pod.container.user, pod.container.group)

    try:
        # The lab has one thread, and only the child may enter the container's namespaces.
        process = subprocess.Popen(  # noqa: ASYNC220
            command,
            env=pod.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            preexec_fn=inside,  # noqa: PLW1509
        )
    finally:
        os.close(view)
    try:
        while process.poll() is None:
            await asyncio.sleep(GLANCE)
    finally:
        if process.returncode is None:
            process.kill()
            process.wait()
    return process.returncode
