"""NetworkPolicies: who may begin a conversation with whom.

A pod that is selected by a policy may do only what some policy allows. Answers need no rule.
"""

import ipaddress
import socket
from dataclasses import dataclass
from typing import Optional

from manifests import NAMESPACE, Json
from pod import Pod
from traffic import TCP

# What the only namespace is selected by.
LABELS = {"kubernetes.io/metadata.name": NAMESPACE}


@dataclass
class Peer:
    """The other end, as a pod of the same cluster or as somebody outside."""

    pod: Optional[Pod]
    address: bytes


def selects(selector: Json, labels: dict[str, str]) -> bool:
    expressions = selector.get("matchExpressions", [])
    return all(
        [labels.get(name) == value for name, value in selector.get("matchLabels", {}).items()]
        + [
            meets(labels.get(one["key"]), one["operator"], one.get("values", []))
            for one in expressions
        ]
    )


def meets(value: Optional[str], operator: str, values: list[str]) -> bool:
    return {
        "In": value in values,
        "NotIn": value not in values,
        "Exists": value is not None,
        "DoesNotExist": value is None,
    }[operator]


def lets(policies: list[Json], pod: Pod, way: str, peer: Peer, protocol: int, port: int) -> bool:
    """Whether a pod may ask a peer (`egress`) or be asked (`ingress`), at a port of whoever is asked."""
    own = [one["spec"] for one in policies if selects(one["spec"]["podSelector"], pod.labels)]
    own = [spec for spec in own if way in kinds(spec)]
    rules = [rule for spec in own for rule in spec.get(way) or []]
    asked = pod if way == "ingress" else peer.pod
    return not own or any(
        names_port(rule.get("ports"), asked, protocol, port)
        and names_peer(rule.get(END[way]), peer)
        for rule in rules
    )


END = {"ingress": "from", "egress": "to"}


def kinds(spec: Json) -> list[str]:
    given = ["Ingress", "Egress"] if "egress" in spec else ["Ingress"]
    return [kind.lower() for kind in spec.get("policyTypes", given)]


def names_port(ports: Optional[list[Json]], asked: Optional[Pod], protocol: int, port: int) -> bool:
    if not ports:
        return True
    name = "TCP" if protocol == TCP else "UDP"
    for one in ports:
        first = one.get("port", 0)
        if isinstance(first, str):
            # Who is outside has no names for ports.
            first = asked.port(first, name) if asked else None
        last: int = one.get("endPort") or first or 65_535
        if one.get("protocol", "TCP") == name and first is not None and first <= port <= last:
            return True
    return False


def names_peer(peers: Optional[list[Json]], peer: Peer) -> bool:
    return not peers or any(is_peer(one, peer) for one in peers)


def is_peer(one: Json, peer: Peer) -> bool:
    if "ipBlock" in one:
        # Some networks do not count pods among addresses; where it works here, it works with all.
        return peer.pod is None and is_within(one["ipBlock"], peer.address)
    return (
        peer.pod is not None
        and selects(one.get("podSelector") or {}, peer.pod.labels)
        and selects(one.get("namespaceSelector") or {}, LABELS)
    )


def is_within(block: Json, address: bytes) -> bool:
    here = ipaddress.ip_address(socket.inet_ntoa(address))
    networks = [ipaddress.ip_network(text) for text in [block["cidr"], *block.get("except", [])]]
    return here in networks[0] and not any(here in network for network in networks[1:])
