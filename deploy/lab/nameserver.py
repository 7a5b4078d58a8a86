"""A region's DNS server, for Services, pods and the records that external-dns would create."""

import asyncio
import socket
from collections.abc import Callable
from typing import Optional, cast

# The record type for an IPv4 address.
TYPE_A = 1

# In seconds. It matches CoreDNS.
TTL = 5

FLAGS_NOERROR, FLAGS_NXDOMAIN = 0x8180, 0x8183

# Returns the addresses of a name, or None if the name does not exist.
Resolver = Callable[[str], Optional[list[str]]]


class NameServer(asyncio.DatagramProtocol):
    """A UDP DNS server that looks up names with `resolve`."""

    def __init__(self, resolve: Resolver):
        self._resolve = resolve

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.DatagramTransport, transport)

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        try:
            self._transport.sendto(build_response(data, self._resolve), addr)
        except (IndexError, ValueError):
            return  # malformed query


def build_response(query: bytes, resolve: Resolver) -> bytes:
    """Builds the response to a query with a single question (RFC 1035 §4.1)."""
    labels, offset = [], 12
    while query[offset]:
        labels.append(query[offset + 1 : offset + 1 + query[offset]].decode("ascii"))
        offset += 1 + query[offset]
    question = query[12 : offset + 5]
    record_type = int.from_bytes(question[-4:-2], "big")
    addresses = resolve(".".join(labels).lower())
    flags = FLAGS_NXDOMAIN if addresses is None else FLAGS_NOERROR
    records = [
        # The name is a compression pointer to the question, at byte 12.
        b"\xc0\x0c\0\1\0\1" + TTL.to_bytes(4, "big") + b"\0\4" + socket.inet_aton(address)
        for address in (addresses or [] if record_type == TYPE_A else [])
    ]
    counts = b"\0\1" + len(records).to_bytes(2, "big") + b"\0\0\0\0"
    return query[:2] + flags.to_bytes(2, "big") + counts + question + b"".join(records)
