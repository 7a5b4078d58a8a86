"""The DNS of a region: names of its services and pods, and those that external-dns would make."""

import asyncio
import socket
from collections.abc import Callable
from typing import Optional, cast

# The kind of record that has an IPv4 address.
A = 1

# Seconds, as CoreDNS has it.
TTL = 5

ANSWER, NO_SUCH_NAME = 0x8180, 0x8183

# Returns the addresses of a name, or None if the name does not exist.
Resolver = Callable[[str], Optional[list[str]]]


class Names(asyncio.DatagramProtocol):
    """Answers by `addresses`, a function that knows those of a name, or that there is no such name."""

    def __init__(self, addresses: Resolver):
        self._addresses = addresses

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.DatagramTransport, transport)

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        try:
            self._transport.sendto(answer(data, self._addresses), addr)
        except (IndexError, ValueError):
            return  # no question


def answer(query: bytes, addresses: Resolver) -> bytes:
    """To a query with one question, such as all have (RFC 1035 §4.1)."""
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode("ascii"))
        at += 1 + query[at]
    question = query[12 : at + 5]
    kind = int.from_bytes(question[-4:-2], "big")
    found = addresses(".".join(labels).lower())
    flags = NO_SUCH_NAME if found is None else ANSWER
    records = [
        # The name is that of the question, which stands at byte 12.
        b"\xc0\x0c\0\1\0\1" + TTL.to_bytes(4, "big") + b"\0\4" + socket.inet_aton(address)
        for address in (found or [] if kind == A else [])
    ]
    counts = b"\0\1" + len(records).to_bytes(2, "big") + b"\0\0\0\0"
    return query[:2] + flags.to_bytes(2, "big") + counts + question + b"".join(records)
