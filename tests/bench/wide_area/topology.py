"""One network namespace for each region, joined by the lab's links. No route leads outside."""

import asyncio
import multiprocessing
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any, Self

import machine
import plain_http
import wan
from measurement import TIMEOUT, BenchError

# The control plane is in `home`. The Walrus simulator has no delay or loss to any region.
ADDRESSES = {"walrus": "10.77.0.5", "home": "10.77.1.1", "far": "10.77.2.1", "third": "10.77.3.1"}
REGIONS = ("home", "far", "third")

ROUND_TRIP_MS = 150

# Queues hold every sender's window, so that the configured loss is the only loss.
LINK_QUEUE_PACKETS = 200_000
DEVICE_QUEUE_PACKETS = 32_000


@dataclass(frozen=True)
class Reply:
    """An HTTP response. The status is 0 if the response was incomplete."""

    status: int
    body: bytes


@dataclass(frozen=True)
class SetLink:
    places: frozenset[str]
    link: wan.Link


class JoinDistantRegions:
    """A request for a standard link between `far` and `third`, which otherwise have none."""


class CountBytes:
    """A request for the bytes that `home` has sent to `far`."""


class Router:
    """Forwards packets. It has its own process, so that clients cannot hold its GIL."""

    def __init__(self, hosts: list[machine.Machine], commands: Connection) -> None:
        self.commands = commands
        self.loop = asyncio.new_event_loop()
        self.counted_route = b"".join(socket.inet_aton(ADDRESSES[it]) for it in ("home", "far"))
        self.counted_bytes = 0
        wan.QUEUE = LINK_QUEUE_PACKETS
        self.wan = wan.Wan(self.loop)
        self.wan.traffic = self.filter  # type: ignore[assignment]
        for host in hosts:
            self.wan.join(socket.inet_aton(host.address), host.place, host.device)
        self.wan.cut("far", "third")
        self.loop.add_reader(commands, self.execute)

    def filter(self, packet: bytes) -> bytes | None:
        # Gossip does not cross regions that are separate Kubernetes clusters.
        if packet[9] == socket.IPPROTO_UDP:
            return None
        if packet[12:20] == self.counted_route:
            self.counted_bytes += len(packet)
        return packet

    def execute(self) -> None:
        match self.commands.recv():
            case SetLink(places, link):
                self.wan.links[places] = link
                self.commands.send(None)
            case JoinDistantRegions():
                self.wan.heal("far", "third")
                self.wan.links[frozenset(("far", "third"))] = wan.Link(delay=ROUND_TRIP_MS / 2000)
                self.commands.send(None)
            case CountBytes():
                self.commands.send(self.counted_bytes)


class Network:
    """The regions, and a plain HTTP server in `home`. Links start without delay or loss."""

    def __init__(self, addresses: dict[str, str] = ADDRESSES) -> None:
        self.hosts = {place: boot(place, address) for place, address in addresses.items()}
        self.commands, remote = multiprocessing.Pipe()
        self.commands_lock = threading.Lock()
        hosts = list(self.hosts.values())
        self.router = fork(lambda: Router(hosts, remote).loop.run_forever())
        self.children = [self.router]
        remote.close()
        self.enter("home")
        with plain_http.Server((ADDRESSES["home"], plain_http.PORT), plain_http.Handler) as server:
            self.children.append(fork(server.serve_forever))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for child in self.children:
            child.kill()
            child.join()
        for host in self.hosts.values():
            host.remove()

    def enter(self, place: str) -> None:
        """Moves the calling thread, and the processes that it starts, to a place."""
        machine.enter(self.hosts[place].namespace)

    def set_sysctl(self, place: str, name: str, value: str) -> None:
        """Changes a setting below `net.ipv4`."""
        self.enter(place)
        write_sysctl(name, value)

    def force_congestion(self, place: str, algorithm: str) -> None:
        """Selects congestion control by route, which works even if the host restricts it.

        The route overrides the algorithm that a listener selects, including WCDN's BBR.
        """
        self.enter(place)
        ip(f"route replace 10.77.0.0/16 dev wan congctl {algorithm}")

    def connect(self, here: str, there: str, link: wan.Link) -> None:
        """Replaces the link between two places. Any thread may call this."""
        self._command(SetLink(frozenset((here, there)), link))

    def set_link(self, region: str, round_trip_ms: int, loss_percent: float) -> None:
        """Configures the link between `home` and a region."""
        link = wan.Link(delay=round_trip_ms / 2000, loss=loss_percent / 100)
        self.connect("home", region, link)

    def use_standard_links(self, loss_percent: float) -> str:
        """Gives both links the round trip that the targets assume, and returns a description."""
        self.set_link("far", ROUND_TRIP_MS, loss_percent)
        self.set_link("third", ROUND_TRIP_MS, loss_percent)
        loss = f"{loss_percent:g}%" if loss_percent else "no"
        return f"{ROUND_TRIP_MS} ms round trip, {loss} loss"

    def use_full_mesh(self) -> str:
        """Gives every pair of regions a lossless standard link, and returns a description."""
        self._command(JoinDistantRegions())
        return self.use_standard_links(0)

    def use_global_links(self) -> str:
        """Uses the distances of the `propagation` scenario, and returns a description."""
        self.set_link("far", 140, 0)
        self.set_link("third", 240, 0)
        return "140 and 240 ms round trips, no loss"

    def bytes_sent_far(self) -> int:
        return int(self._command(CountBytes()))

    def request(
        self,
        place: str,
        port: int,
        path: str,
        *,
        client: str | None = None,
        method: str = "GET",
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Sends a request on a new connection, by default from the server's own place."""
        self.enter(client or place)
        connection = HTTPConnection(self.hosts[place].address, port, timeout=TIMEOUT)
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return Reply(response.status, response.read())
        except (OSError, HTTPException) as error:
            return Reply(0, repr(error).encode())
        finally:
            connection.close()

    def plain_download(self, size: int) -> float:
        """Returns the seconds that `far` needs to download from `home`."""
        return self._time_plain("GET", f"/{size}", None)

    def plain_upload(self, body: bytes) -> float:
        """Returns the seconds that `far` needs to upload to `home`."""
        return self._time_plain("PUT", "/0", body)

    def _command(self, command: SetLink | JoinDistantRegions | CountBytes) -> Any:
        with self.commands_lock:
            self.commands.send(command)
            return self.commands.recv()

    def _time_plain(self, method: str, path: str, body: bytes | None) -> float:
        started = time.monotonic()
        reply = self.request("home", plain_http.PORT, path, client="far", method=method, body=body)
        if reply.status != 200:
            raise BenchError(f"the plain HTTP transfer failed: {reply}")
        return time.monotonic() - started


def become_root() -> None:
    """Restarts this program in a user namespace, unless it already runs as root."""
    if os.geteuid() != 0:
        # `ip` keeps its capabilities in a user namespace only if it runs as root there.
        os.execvp("unshare", ["unshare", "--map-root-user", sys.executable, *sys.orig_argv[1:]])


def boot(place: str, address: str) -> machine.Machine:
    host = machine.Machine(place, place, address, [])
    host.boot()
    ip(f"link set wan txqueuelen {DEVICE_QUEUE_PACKETS}")
    # Otherwise a connection would inherit estimates from the previous measurement.
    write_sysctl("tcp_no_metrics_save", "1")
    return host


def write_sysctl(name: str, value: str) -> None:
    with open(f"/proc/sys/net/ipv4/{name}", "w") as setting:
        setting.write(value)


def ip(command: str) -> None:
    path = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"
    result = subprocess.run(
        ["ip", *command.split()], env={"PATH": path}, capture_output=True, text=True, check=False
    )
    if result.returncode != 0:
        raise BenchError(f"ip {command}: {result.stderr.strip()}")


def fork(function: Callable[[], None]) -> BaseProcess:
    """Runs a function in a child process that cannot outlive this one."""

    def run() -> None:
        machine.call("prctl", machine.PR_SET_PDEATHSIG, signal.SIGKILL)
        function()

    child = multiprocessing.get_context("fork").Process(target=run, daemon=True)
    child.start()
    return child
