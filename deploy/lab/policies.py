"""NetworkPolicy evaluation.

Once a policy selects a pod, only connections that some policy allows are accepted. Reply packets
need no rule.
"""

import ipaddress
import socket
from dataclasses import dataclass
from typing import Optional

from manifests import NAMESPACE, Json
from pod import Pod
from traffic import TCP

# Labels of the only namespace, for matching a namespaceSelector.
NAMESPACE_LABELS = {"kubernetes.io/metadata.name": NAMESPACE}


@dataclass
class Peer:
    """The remote end of a connection. `pod` is None if it is outside the cluster."""

    pod: Optional[Pod]
    address: bytes


def selector_matches(selector: Json, labels: dict[str, str]) -> bool:
    expressions = selector.get("matchExpressions", [])
    return all(
        [labels.get(name) == value for name, value in selector.get("matchLabels", {}).items()]
        + [
            expression_matches(
                labels.get(expression["key"]), expression["operator"], expression.get("values", [])
            )
            for expression in expressions
        ]
    )


def expression_matches(value: Optional[str], operator: str, values: list[str]) -> bool:
    return {
        "In": value in values,
        "NotIn": value not in values,
        "Exists": value is not None,
        "DoesNotExist": value is None,
    }[operator]


def is_allowed(
    policies: list[Json], pod: Pod, direction: str, peer: Peer, protocol: int, port: int
) -> bool:
    """Returns whether policies allow an "ingress" or "egress" connection to a destination port."""
    specs = [
        policy["spec"]
        for policy in policies
        if selector_matches(policy["spec"]["podSelector"], pod.labels)
    ]
    specs = [spec for spec in specs if direction in policy_types(spec)]
    rules = [rule for spec in specs for rule in spec.get(direction) or []]
    destination = pod if direction == "ingress" else peer.pod
    return not specs or any(
        port_matches(rule.get("ports"), destination, protocol, port)
        and any_peer_matches(rule.get(PEER_FIELD[direction]), peer)
        for rule in rules
    )


PEER_FIELD = {"ingress": "from", "egress": "to"}


def policy_types(spec: Json) -> list[str]:
    defaults = ["Ingress", "Egress"] if "egress" in spec else ["Ingress"]
    return [kind.lower() for kind in spec.get("policyTypes", defaults)]


def port_matches(
    ports: Optional[list[Json]], destination: Optional[Pod], protocol: int, port: int
) -> bool:
    if not ports:
        return True
    protocol_name = "TCP" if protocol == TCP else "UDP"
    for entry in ports:
        first = entry.get("port", 0)
        if isinstance(first, str):
            # Named ports cannot be resolved for a destination outside the cluster.
            first = destination.port(first, protocol_name) if destination else None
        last: int = entry.get("endPort") or first or 65_535
        if (
            entry.get("protocol", "TCP") == protocol_name
            and first is not None
            and first <= port <= last
        ):
            return True
    return False


def any_peer_matches(peers: Optional[list[Json]], peer: Peer) -> bool:
    return not peers or any(peer_matches(entry, peer) for entry in peers)


def peer_matches(entry: Json, peer: Peer) -> bool:
    if "ipBlock" in entry:
        # Some network plugins never match pods by ipBlock, so the lab assumes the stricter rule.
        return peer.pod is None and ip_block_contains(entry["ipBlock"], peer.address)
    return (
        peer.pod is not None
        and selector_matches(entry.get("podSelector") or {}, peer.pod.labels)
        and selector_matches(entry.get("namespaceSelector") or {}, NAMESPACE_LABELS)
    )


def ip_block_contains(block: Json, address: bytes) -> bool:
    ip = ipaddress.ip_address(socket.inet_ntoa(address))
    networks = [ipaddress.ip_network(text) for text in [block["cidr"], *block.get("except", [])]]
    return ip in networks[0] and not any(ip in network for network in networks[1:])
