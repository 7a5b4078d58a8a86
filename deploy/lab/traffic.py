"""What the networks of clusters do to packets: those for a service go to one of its pods, and what no
policy allows goes nowhere.

Which pod it is, is chosen when a connection begins, as kube-proxy does it. So it stays with a pod that is
no longer ready.
"""

import random
import struct
from collections.abc import Callable
from dataclasses import dataclass
from typing import Optional

TCP, UDP = 6, 17

# Whom a packet comes from, and whom it goes to: where its header has the address, and the next the port.
SOURCE, TARGET = (12, 0), (16, 2)

SYN, ACK = 0x02, 0x10

# Conversations that are remembered; the oldest make room.
MAX_FLOWS = 100_000

# An address and a port, in network byte order.
Endpoint = tuple[bytes, bytes]

# The pods behind each service, by protocol, address and port.
Routes = dict[tuple[int, bytes, bytes], list[Endpoint]]


@dataclass
class Change:
    """One end of a packet is replaced by another address and port."""

    end: tuple[int, int]
    address: bytes
    port: bytes

    def of(self, packet: bytes, ports_at: int) -> bytes:
        changed = bytearray(packet)
        address_at, port_at = self.end[0], ports_at + self.end[1]
        before = packet[address_at : address_at + 4]
        changed[address_at : address_at + 4] = self.address
        changed[port_at : port_at + 2] = self.port
        _correct(changed, 10, before, self.address)
        checksum_at = ports_at + (16 if packet[9] == TCP else 6)
        before += packet[port_at : port_at + 2]
        # Without a checksum there is none to correct; only UDP allows that.
        if any(changed[checksum_at : checksum_at + 2]):
            _correct(changed, checksum_at, before, self.address + self.port)
        return bytes(changed)


def _correct(packet: bytearray, at: int, before: bytes, after: bytes) -> None:
    """Changes a checksum by what has changed (RFC 1624, equation 3)."""
    words = len(before) // 2
    total = ~int.from_bytes(packet[at : at + 2], "big") & 0xFFFF
    total += sum(~word & 0xFFFF for word in struct.unpack(f"!{words}H", before))
    total += sum(struct.unpack(f"!{words}H", after))
    while total > 0xFFFF:
        total = (total & 0xFFFF) + (total >> 16)
    packet[at : at + 2] = (~total & 0xFFFF).to_bytes(2, "big")


class Traffic:
    """Called with each packet. `lets` is asked whether a conversation may begin: by its protocol, who
    begins it, whom that asked for, and whom it gets, each an address with a port."""

    def __init__(self, lets: Callable[[int, Endpoint, Endpoint, Endpoint], bool]):
        self.ways: Routes = {}
        self._lets = lets
        self._flows: dict[bytes, Optional[Change]] = {}

    def __call__(self, packet: bytes) -> Optional[bytes]:
        """The packet as it goes on, or nothing."""
        protocol, ports_at = packet[9], 4 * (packet[0] & 0xF)
        # What follows the first fragment has no ports.
        if protocol not in (TCP, UDP) or packet[6] & 0x1F or packet[7]:
            return packet
        flow = packet[9:10] + packet[12:20] + packet[ports_at : ports_at + 4]
        if protocol == TCP:
            begins = packet[ports_at + 13] & (SYN | ACK) == SYN
        else:
            begins = flow not in self._flows
        if begins and not self._begin(flow):
            return None
        change = self._flows.get(flow)
        return change.of(packet, ports_at) if change else packet

    def forget(self, address: bytes) -> None:
        """Whoever talked with a pod that is gone finds another one."""
        self._flows = {
            flow: change
            for flow, change in self._flows.items()
            if address not in (flow[1:5], flow[5:9], change and change.address)
        }

    def _begin(self, flow: bytes) -> bool:
        protocol, source, asked = flow[0], (flow[1:5], flow[9:11]), (flow[5:9], flow[11:13])
        target = self._choose(flow, protocol, asked)
        if target is None or not self._lets(protocol, source, asked, target):
            return False
        back = flow[:1] + target[0] + source[0] + target[1] + source[1]
        is_service = target != asked
        self._remember(flow, Change(TARGET, *target) if is_service else None)
        self._remember(back, Change(SOURCE, *asked) if is_service else None)
        return True

    def _choose(self, flow: bytes, protocol: int, asked: Endpoint) -> Optional[Endpoint]:
        pods = self.ways.get((protocol, *asked))
        if pods is None:
            return asked
        # What is sent again goes where it went before.
        before = self._flows.get(flow)
        if before and (before.address, before.port) in pods:
            return before.address, before.port
        return random.choice(pods) if pods else None

    def _remember(self, flow: bytes, change: Optional[Change]) -> None:
        self._flows.pop(flow, None)
        if len(self._flows) >= MAX_FLOWS:
            del self._flows[next(iter(self._flows))]
        self._flows[flow] = change
