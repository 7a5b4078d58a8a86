"""Packet forwarding for clusters: NAT from Services to pods, and NetworkPolicy enforcement.

Like kube-proxy, it selects the pod when a connection opens. The connection stays with that pod even
if the pod is no longer ready.
"""

import random
import struct
from collections.abc import Callable
from dataclasses import dataclass
from typing import Optional

TCP, UDP = 6, 17

# Offsets of the address in the IP header, and of the port in the TCP or UDP header.
SOURCE, TARGET = (12, 0), (16, 2)

SYN, ACK = 0x02, 0x10

# Size of the connection tracking table. The oldest flows are evicted first.
MAX_FLOWS = 100_000

# An address and a port, in network byte order.
Endpoint = tuple[bytes, bytes]

# The pods behind each service, by protocol, address and port.
Routes = dict[tuple[int, bytes, bytes], list[Endpoint]]


@dataclass
class NatRule:
    """Rewrites a packet's source or destination address and port."""

    offsets: tuple[int, int]
    address: bytes
    port: bytes

    def apply(self, packet: bytes, header_length: int) -> bytes:
        rewritten = bytearray(packet)
        address_offset, port_offset = self.offsets[0], header_length + self.offsets[1]
        before = packet[address_offset : address_offset + 4]
        rewritten[address_offset : address_offset + 4] = self.address
        rewritten[port_offset : port_offset + 2] = self.port
        _update_checksum(rewritten, 10, before, self.address)
        checksum_offset = header_length + (16 if packet[9] == TCP else 6)
        before += packet[port_offset : port_offset + 2]
        # A zero checksum means that the packet has none, which only UDP allows.
        if any(rewritten[checksum_offset : checksum_offset + 2]):
            _update_checksum(rewritten, checksum_offset, before, self.address + self.port)
        return bytes(rewritten)


def _update_checksum(packet: bytearray, offset: int, before: bytes, after: bytes) -> None:
    """Updates a checksum incrementally (RFC 1624, equation 3)."""
    words = len(before) // 2
    total = ~int.from_bytes(packet[offset : offset + 2], "big") & 0xFFFF
    total += sum(~word & 0xFFFF for word in struct.unpack(f"!{words}H", before))
    total += sum(struct.unpack(f"!{words}H", after))
    while total > 0xFFFF:
        total = (total & 0xFFFF) + (total >> 16)
    packet[offset : offset + 2] = (~total & 0xFFFF).to_bytes(2, "big")


class Traffic:
    """A packet filter with connection tracking.

    `is_allowed` decides whether a connection may open. It receives the protocol, the source, the
    original destination and the destination after NAT.
    """

    def __init__(self, is_allowed: Callable[[int, Endpoint, Endpoint, Endpoint], bool]):
        self.routes: Routes = {}
        self._is_allowed = is_allowed
        self._flows: dict[bytes, Optional[NatRule]] = {}

    def __call__(self, packet: bytes) -> Optional[bytes]:
        """Returns the packet to forward, or None to drop it."""
        protocol, header_length = packet[9], 4 * (packet[0] & 0xF)
        # Only the first fragment has ports.
        if protocol not in (TCP, UDP) or packet[6] & 0x1F or packet[7]:
            return packet
        flow = packet[9:10] + packet[12:20] + packet[header_length : header_length + 4]
        if protocol == TCP:
            is_new = packet[header_length + 13] & (SYN | ACK) == SYN
        else:
            is_new = flow not in self._flows
        if is_new and not self._open_flow(flow):
            return None
        rule = self._flows.get(flow)
        return rule.apply(packet, header_length) if rule else packet

    def forget(self, address: bytes) -> None:
        """Removes a deleted pod's flows, so that its clients are routed to another pod."""
        self._flows = {
            flow: rule
            for flow, rule in self._flows.items()
            if address not in (flow[1:5], flow[5:9], rule and rule.address)
        }

    def _open_flow(self, flow: bytes) -> bool:
        protocol, source, destination = flow[0], (flow[1:5], flow[9:11]), (flow[5:9], flow[11:13])
        target = self._select_backend(flow, protocol, destination)
        if target is None or not self._is_allowed(protocol, source, destination, target):
            return False
        reverse_flow = flow[:1] + target[0] + source[0] + target[1] + source[1]
        is_service = target != destination
        self._track_flow(flow, NatRule(TARGET, *target) if is_service else None)
        self._track_flow(reverse_flow, NatRule(SOURCE, *destination) if is_service else None)
        return True

    def _select_backend(
        self, flow: bytes, protocol: int, destination: Endpoint
    ) -> Optional[Endpoint]:
        pods = self.routes.get((protocol, *destination))
        if pods is None:
            return destination
        # Send a retransmission to the same pod.
        previous = self._flows.get(flow)
        if previous and (previous.address, previous.port) in pods:
            return previous.address, previous.port
        return random.choice(pods) if pods else None

    def _track_flow(self, flow: bytes, rule: Optional[NatRule]) -> None:
        self._flows.pop(flow, None)
        if len(self._flows) >= MAX_FLOWS:
            del self._flows[next(iter(self._flows))]
        self._flows[flow] = rule
