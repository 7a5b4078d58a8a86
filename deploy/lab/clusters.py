"""Regions made of manifests, in the place of those of plan.py: a cluster for each, and what is between
them, their viewers and Walrus.
"""

import asyncio
import socket
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from kubelet import Kubelet
from machine import Machine
from manifests import taken
from names import Names
from plan import Options, Unusable, walrus
from pod import Pod
from policies import Peer, lets
from probe import Connect
from region import Region
from traffic import Endpoint, Routes, Traffic
from wan import Wan

# Everybody reaches everybody: the private networks of clusters, and what stands for public ones (RFC 5737).
NETMASK = "128.0.0.0"
WALRUS = "198.51.100.5"

# How long services lead where they did after a pod has changed: kube-proxy takes up changes once a second.
LAG = 1.0

# The first port of a region outside, as of plan.py; the next region has the ten that follow.
FIRST_PORT = 4510


class Viewers(Machine):
    """Where somebody stands who comes from outside; what comes in by its doors goes on to a service."""

    def target(self, door: tuple[str, int]) -> tuple[str, int]:
        return door


class Clusters:
    """`connect` opens a connection to a port of a machine, `log` tells where one has its log, and `wan` is
    the network between all of them."""

    def __init__(
        self, options: Options, connect: Connect, log: Callable[[Machine], Path], wan: Wan
    ):
        hands = self._hire, self._dismiss, self._changed
        self.regions = {
            name: Region(name, number, options, manifests, *hands)
            for number, (name, manifests) in enumerate(taken(options.home).items())
        }
        self._connect = connect
        self._log = log
        self._wan = wan
        self._options = options
        self._traffic = Traffic(self._lets)
        self._names: dict[str, dict[str, list[str]]] = {}
        self._pods: dict[bytes, Pod] = {}
        self._tasks: list[asyncio.Task[None]] = []

    def ground(self) -> list[Machine]:
        """What is there before pods are."""
        machines = [walrus(self._options, WALRUS)]
        machines[0].netmask = NETMASK
        for number, region in enumerate(self.regions.values()):
            machines.append(self._viewers(region, number))
            name_server = f"{region.name}/name-server"
            machines.append(
                Machine(name_server, region.name, region.name_server, [], netmask=NETMASK)
            )
        return machines

    def pods(self) -> list[Pod]:
        return [pod for region in self.regions.values() for pod in region.pods()]

    async def start(self, machines: list[Machine]) -> None:
        """Begins to keep pods, on the ground that is there now."""
        # `Wan` has no annotation for this attribute.
        self._wan.traffic = self._traffic  # type: ignore[assignment]
        for region in self.regions.values():
            server = next(machine for machine in machines if machine.address == region.name_server)
            await self._answer_names(server, region)
            self._tasks.append(asyncio.ensure_future(region.keep()))
        self._publish()

    def update(self, programs: str, *names: str) -> None:
        """Has these regions, or all, take manifests that have changed, and programs, if they are others."""
        given = taken(self._options.home)
        unknown = given.keys() - self.regions.keys()
        if unknown:
            raise Unusable(f"unknown region {', '.join(unknown)}; pass all regions to up")
        for name in names or self.regions:
            self.regions[name].update(given[name], programs)

    def problem(self) -> str:
        return "; ".join(region.problem for region in self.regions.values() if region.problem)

    def is_settled(self) -> bool:
        return all(region.is_settled() for region in self.regions.values())

    async def kill(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*(region.kill() for region in self.regions.values()))

    def _viewers(self, region: Region, number: int) -> Machine:
        """With a door for each port of a balancer."""
        ports = [
            (
                port["port"],
                f"{service.manifest['metadata']['name']}:{port['name']}",
                service.outside,
            )
            for service in region.services()
            for port in service.manifest["spec"]["ports"]
            if service.outside and port.get("protocol", "TCP") == "TCP"
        ]
        doors = {
            name: ((address, port), FIRST_PORT + 10 * number + n)
            for n, (port, name, address) in enumerate(sorted(ports))
        }
        address = f"192.0.2.{1 + number}"
        return Viewers(
            f"{region.name}/viewers", region.name, address, [], doors=doors, netmask=NETMASK
        )

    async def _answer_names(self, machine: Machine, region: Region) -> None:
        def addresses(name: str) -> Optional[list[str]]:
            return self._names[region.name].get(name)

        own = machine.socket(socket.SOCK_DGRAM)
        own.bind((machine.address, 53))
        await asyncio.get_running_loop().create_datagram_endpoint(
            lambda: Names(addresses), sock=own
        )

    def _hire(self, pod: Pod) -> Kubelet:
        pod.boot()
        address = socket.inet_aton(pod.address)
        self._pods[address] = pod
        self._wan.join(address, pod.place, pod.device)
        return Kubelet(pod, self._log(pod), self._connect, self._changed)

    def _dismiss(self, pod: Pod) -> None:
        # What its kernel still has to say to others must get out.
        asyncio.get_running_loop().call_later(LAG, self._remove, pod)

    def _remove(self, pod: Pod) -> None:
        address = socket.inet_aton(pod.address)
        del self._pods[address]
        self._traffic.forget(address)
        self._wan.leave(address)
        pod.remove()

    def _changed(self) -> None:
        asyncio.get_running_loop().call_later(LAG, self._publish)

    def _publish(self) -> None:
        """Has services lead to the pods that there are now."""
        ways: Routes = {}
        inside: dict[str, dict[str, list[str]]] = {}
        outside: dict[str, list[str]] = {}
        for region in self.regions.values():
            own = inside[region.name] = {}
            for service in region.services():
                ways.update(service.ways())
                own.update(service.names())
                for name, addresses in service.names_outside().items():
                    outside.setdefault(name, []).extend(addresses)
        self._traffic.ways = ways
        self._names = {region: {**outside, **own} for region, own in inside.items()}

    def _lets(self, protocol: int, source: Endpoint, asked: Endpoint, target: Endpoint) -> bool:
        here, there = self._pods.get(source[0]), self._pods.get(target[0])
        is_near = here and there and here.place == there.place
        if there and not is_near and asked == target:
            return False  # addresses of pods lead nowhere outside of their cluster
        # Who is in another cluster has no labels here, and is known by the address that was asked for.
        seen = target if is_near else asked
        ends = [
            (here, "egress", Peer(there if is_near else None, seen[0]), seen[1]),
            (there, "ingress", Peer(here if is_near else None, source[0]), target[1]),
        ]
        return all(
            lets(
                self.regions[pod.place].policies(),
                pod,
                way,
                peer,
                protocol,
                int.from_bytes(port, "big"),
            )
            for pod, way, peer, port in ends
            if pod
        )
