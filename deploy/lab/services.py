"""What the Services of a region lead to: by addresses that stay, and by names."""

import socket
from dataclasses import dataclass
from typing import Optional

from manifests import NAMESPACE, Json, Manifests
from pod import Pod
from policies import selects
from traffic import TCP, UDP, Endpoint, Routes

DOMAIN = f"{NAMESPACE}.svc.cluster.local"

# By which external-dns makes names.
HOSTNAME = "external-dns.alpha.kubernetes.io/hostname"


@dataclass
class Service:
    """`inside` is its address in the cluster, `outside` that of its balancer; some have neither."""

    manifest: Json
    inside: Optional[str]
    outside: Optional[str]
    pods: list[Pod]

    def ways(self) -> Routes:
        """By protocol, address and port: where a packet may go."""
        found: Routes = {}
        for port in self.manifest["spec"]["ports"]:
            protocol = port.get("protocol", "TCP")
            target = port.get("targetPort", port["port"])
            pods = [(pod.address, pod.port(target, protocol)) for pod in self.pods]
            ends = [packed(address, number) for address, number in pods if number]
            for address in filter(None, (self.inside, self.outside)):
                key = (TCP if protocol == "TCP" else UDP, *packed(address, port["port"]))
                found[key] = ends
        return found

    def names(self) -> dict[str, list[str]]:
        """Names in the cluster, and their addresses."""
        name = self.manifest["metadata"]["name"]
        if self.inside:
            return {f"{name}.{DOMAIN}": [self.inside]}
        own = [pod for pod in self.pods if pod.subdomain == name]
        return {
            f"{name}.{DOMAIN}": [pod.address for pod in self.pods],
            **{f"{pod.short_name}.{name}.{DOMAIN}": [pod.address] for pod in own},
        }

    def names_outside(self) -> dict[str, list[str]]:
        """Those that external-dns makes, for everybody."""
        addresses = [self.outside] if self.outside else [pod.address for pod in self.pods]
        hostnames = self.manifest["metadata"].get("annotations", {}).get(HOSTNAME, "")
        return {name.strip(): addresses for name in hostnames.split(",") if name}


class Services:
    """Gives addresses, and keeps them for as long as the region is there."""

    def __init__(self, region: int):
        self._region = region
        self._given: dict[str, list[str]] = {}

    def all(self, manifests: Manifests, pods: list[Pod]) -> list[Service]:
        return [self._service(one, pods) for one in manifests.all("Service")]

    def _service(self, manifest: Json, pods: list[Pod]) -> Service:
        spec, name = manifest["spec"], manifest["metadata"]["name"]
        behind = [pod for pod in pods if selects({"matchLabels": spec["selector"]}, pod.labels)]
        if not spec.get("publishNotReadyAddresses"):
            ready = [pod for pod in behind if pod.is_ready]
            # Better one that is about to end than none.
            behind = [pod for pod in ready if not pod.is_ending] or ready
        has_address, has_balancer = (
            spec.get("clusterIP") != "None",
            spec.get("type") == "LoadBalancer",
        )
        return Service(
            manifest,
            self._address(f"172.20.{self._region}", 20, name) if has_address else None,
            self._address("203.0.113", 1 + 16 * self._region, name) if has_balancer else None,
            behind,
        )

    def _address(self, network: str, first: int, name: str) -> str:
        given = self._given.setdefault(network, [])
        if name not in given:
            given.append(name)
        return f"{network}.{first + given.index(name)}"


def packed(address: str, port: int) -> Endpoint:
    """As they stand in packets."""
    return socket.inet_aton(address), port.to_bytes(2, "big")
