"""Simulated Kubernetes clusters, one per region, and the network that connects them.

When the lab runs manifests, these replace the topology in plan.py.
"""

import asyncio
import socket
from collections.abc import Callable
from pathlib import Path
from typing import Optional

import powerdns
from kubelet import Kubelet
from machine import Machine
from manifests import load_manifests
from nameserver import NameServer
from plan import Options, Unusable, walrus
from pod import Pod
from policies import Peer, is_allowed
from probe import Connect
from region import Region
from traffic import Endpoint, Routes, Traffic
from wan import Wan

# A netmask wide enough for the clusters' private ranges and the simulated public ones (RFC 5737).
NETMASK = "128.0.0.0"
WALRUS = "198.51.100.5"

# Seconds until Service endpoints reflect a pod change. kube-proxy syncs once a second.
ENDPOINT_DELAY = 1.0

# The first region's first forwarded port, as in plan.py. Each region has ten ports.
FIRST_PORT = 4510


def viewers_address(region: int) -> str:
    return f"192.0.2.{1 + region}"


class Viewers(Machine):
    """A machine for external clients. Its forwarded ports connect to load balancers."""

    def target(self, door: tuple[str, int]) -> tuple[str, int]:
        return door


class Clusters:
    """All simulated clusters.

    `connect` opens a connection to a machine's port, `log` returns a machine's log file, and `wan`
    is the network between all machines.
    """

    def __init__(
        self, options: Options, connect: Connect, log: Callable[[Machine], Path], wan: Wan
    ):
        callbacks = self._start_pod, self._release_pod, self._on_change
        self.regions = {
            name: Region(name, number, options, manifests, *callbacks)
            for number, (name, manifests) in enumerate(load_manifests(options.home).items())
        }
        self._connect = connect
        self._log = log
        self._wan = wan
        self._options = options
        self._traffic = Traffic(self._is_allowed)
        self._dns_records: dict[str, dict[str, list[str]]] = {}
        self._pods: dict[bytes, Pod] = {}
        self._powerdns = Machine("powerdns", "dns", powerdns.ADDRESS, [], netmask=NETMASK)
        self._tasks: list[asyncio.Task[None]] = []

    def infrastructure(self) -> list[Machine]:
        """Returns the machines that must exist before any pod starts."""
        machines = [walrus(self._options, WALRUS), self._powerdns]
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
        """Starts each region's DNS server and controller. `machines` must already be running."""
        # `Wan` has no annotation for this attribute.
        self._wan.traffic = self._traffic  # type: ignore[assignment]
        for region in self.regions.values():
            server = next(machine for machine in machines if machine.address == region.name_server)
            await self._serve_dns(server, region)
            self._tasks.append(asyncio.ensure_future(region.run()))
        self._sync_endpoints()

    def update(self, programs: str, *names: str) -> None:
        """Applies changed manifests and binaries to the named regions, or to all if none is named."""
        manifests = load_manifests(self._options.home)
        unknown = manifests.keys() - self.regions.keys()
        if unknown:
            raise Unusable(f"unknown region {', '.join(unknown)}; pass all regions to up")
        for name in names or self.regions:
            self.regions[name].update(manifests[name], programs)

    def start_powerdns(self, source: str) -> None:
        """Starts or restarts PowerDNS with the configuration in the directory `source`."""
        addresses = []
        for number, region in enumerate(self.regions.values()):
            load_balancers = filter(None, (service.external_ip for service in region.services()))
            addresses.append([viewers_address(number), *load_balancers])
        server = self._powerdns
        server.command = powerdns.prepare(Path(source), self._options.home / "powerdns", addresses)
        if server.process:
            server.process.kill()
            server.process.wait()
        server.start(self._log(server))

    def problem(self) -> str:
        return "; ".join(region.problem for region in self.regions.values() if region.problem)

    def is_rolled_out(self) -> bool:
        return all(region.is_rolled_out() for region in self.regions.values())

    async def kill(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*(region.kill() for region in self.regions.values()))

    def _viewers(self, region: Region, number: int) -> Machine:
        """Creates a region's client machine, with a forwarded port for each load balancer port."""
        ports = [
            (
                port["port"],
                f"{service.manifest['metadata']['name']}:{port['name']}",
                service.external_ip,
            )
            for service in region.services()
            for port in service.manifest["spec"]["ports"]
            if service.external_ip and port.get("protocol", "TCP") == "TCP"
        ]
        doors = {
            name: ((address, port), FIRST_PORT + 10 * number + n)
            for n, (port, name, address) in enumerate(sorted(ports))
        }
        address = viewers_address(number)
        return Viewers(
            f"{region.name}/viewers", region.name, address, [], doors=doors, netmask=NETMASK
        )

    async def _serve_dns(self, machine: Machine, region: Region) -> None:
        def resolve(name: str) -> Optional[list[str]]:
            return self._dns_records[region.name].get(name)

        listener = machine.socket(socket.SOCK_DGRAM)
        listener.bind((machine.address, 53))
        await asyncio.get_running_loop().create_datagram_endpoint(
            lambda: NameServer(resolve), sock=listener
        )

    def _start_pod(self, pod: Pod) -> Kubelet:
        pod.boot()
        address = socket.inet_aton(pod.address)
        self._pods[address] = pod
        self._wan.join(address, pod.place, pod.device)
        return Kubelet(pod, self._log(pod), self._connect, self._on_change)

    def _release_pod(self, pod: Pod) -> None:
        # Delay the removal, so that the pod's last packets are delivered.
        asyncio.get_running_loop().call_later(ENDPOINT_DELAY, self._remove, pod)

    def _remove(self, pod: Pod) -> None:
        address = socket.inet_aton(pod.address)
        del self._pods[address]
        self._traffic.forget(address)
        self._wan.leave(address)
        pod.remove()

    def _on_change(self) -> None:
        asyncio.get_running_loop().call_later(ENDPOINT_DELAY, self._sync_endpoints)

    def _sync_endpoints(self) -> None:
        """Updates Service routes and DNS records to match the current pods."""
        routes: Routes = {}
        internal: dict[str, dict[str, list[str]]] = {}
        external: dict[str, list[str]] = {}
        for region in self.regions.values():
            records = internal[region.name] = {}
            for service in region.services():
                routes.update(service.routes())
                records.update(service.dns_records())
                for name, addresses in service.external_dns_records().items():
                    external.setdefault(name, []).extend(addresses)
        self._traffic.routes = routes
        self._dns_records = {
            region: {**external, **records} for region, records in internal.items()
        }

    def _is_allowed(
        self, protocol: int, source: Endpoint, destination: Endpoint, target: Endpoint
    ) -> bool:
        source_pod, target_pod = self._pods.get(source[0]), self._pods.get(target[0])
        same_cluster = source_pod and target_pod and source_pod.place == target_pod.place
        if target_pod and not same_cluster and destination == target:
            return False  # pod addresses are not routable outside their cluster
        # A peer in another cluster has no labels here, so policies see the address before NAT.
        visible_target = target if same_cluster else destination
        checks = [
            (
                source_pod,
                "egress",
                Peer(target_pod if same_cluster else None, visible_target[0]),
                visible_target[1],
            ),
            (
                target_pod,
                "ingress",
                Peer(source_pod if same_cluster else None, source[0]),
                target[1],
            ),
        ]
        return all(
            is_allowed(
                self.regions[pod.place].policies(),
                pod,
                direction,
                peer,
                protocol,
                int.from_bytes(port, "big"),
            )
            for pod, direction, peer, port in checks
            if pod
        )
