"""Kubernetes Services: their stable IP addresses, endpoints and DNS records."""

import socket
from dataclasses import dataclass
from typing import Optional

from manifests import NAMESPACE, Json, Manifests
from pod import Pod
from policies import selector_matches
from traffic import TCP, UDP, Endpoint, Routes

DOMAIN = f"{NAMESPACE}.svc.cluster.local"

# The annotation from which external-dns 0.22 and later create records.
HOSTNAME_ANNOTATION = "external-dns.kubernetes.io/hostname"

# That of earlier versions. Upgrade tests use an older commit's values, which have only this one.
ALPHA_HOSTNAME_ANNOTATION = "external-dns.alpha.kubernetes.io/hostname"


@dataclass
class Service:
    """A Service and its pods. `external_ip` is its load balancer's address, if it has one."""

    manifest: Json
    cluster_ip: Optional[str]
    external_ip: Optional[str]
    pods: list[Pod]

    def routes(self) -> Routes:
        """Returns the pod endpoints for each protocol, address and port of the Service."""
        routes: Routes = {}
        for port in self.manifest["spec"]["ports"]:
            protocol = port.get("protocol", "TCP")
            target = port.get("targetPort", port["port"])
            pods = [(pod.address, pod.port(target, protocol)) for pod in self.pods]
            endpoints = [pack_endpoint(address, number) for address, number in pods if number]
            for address in filter(None, (self.cluster_ip, self.external_ip)):
                key = (TCP if protocol == "TCP" else UDP, *pack_endpoint(address, port["port"]))
                routes[key] = endpoints
        return routes

    def dns_records(self) -> dict[str, list[str]]:
        """Returns the cluster-internal DNS names and their addresses."""
        name = self.manifest["metadata"]["name"]
        if self.cluster_ip:
            return {f"{name}.{DOMAIN}": [self.cluster_ip]}
        members = [pod for pod in self.pods if pod.subdomain == name]
        return {
            f"{name}.{DOMAIN}": [pod.address for pod in self.pods],
            **{f"{pod.short_name}.{name}.{DOMAIN}": [pod.address] for pod in members},
        }

    def external_dns_records(self) -> dict[str, list[str]]:
        """Returns the public DNS records that external-dns would create."""
        addresses = [self.external_ip] if self.external_ip else [pod.address for pod in self.pods]
        annotations = self.manifest["metadata"].get("annotations", {})
        fallback = annotations.get(ALPHA_HOSTNAME_ANNOTATION, "")
        hostnames = annotations.get(HOSTNAME_ANNOTATION, fallback)
        return {name.strip(): addresses for name in hostnames.split(",") if name}


class Services:
    """Allocates Service addresses, which stay the same for the lifetime of the region."""

    def __init__(self, region: int):
        self._region = region
        self._allocated: dict[str, list[str]] = {}

    def all(self, manifests: Manifests, pods: list[Pod]) -> list[Service]:
        return [self._service(manifest, pods) for manifest in manifests.all("Service")]

    def _service(self, manifest: Json, pods: list[Pod]) -> Service:
        spec, name = manifest["spec"], manifest["metadata"]["name"]
        backends = [
            pod for pod in pods if selector_matches({"matchLabels": spec["selector"]}, pod.labels)
        ]
        if not spec.get("publishNotReadyAddresses"):
            ready = [pod for pod in backends if pod.is_ready]
            # Fall back to terminating pods if no other pod is ready.
            backends = [pod for pod in ready if not pod.is_terminating] or ready
        has_cluster_ip, has_load_balancer = (
            spec.get("clusterIP") != "None",
            spec.get("type") == "LoadBalancer",
        )
        return Service(
            manifest,
            self._allocate_address(f"172.20.{self._region}", 20, name) if has_cluster_ip else None,
            self._allocate_address("203.0.113", 1 + 16 * self._region, name)
            if has_load_balancer
            else None,
            backends,
        )

    def _allocate_address(self, network: str, first: int, name: str) -> str:
        allocated = self._allocated.setdefault(network, [])
        if name not in allocated:
            allocated.append(name)
        return f"{network}.{first + allocated.index(name)}"


def pack_endpoint(address: str, port: int) -> Endpoint:
    """Converts an address and a port to network byte order."""
    return socket.inet_aton(address), port.to_bytes(2, "big")
