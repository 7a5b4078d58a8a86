"""Runs PowerDNS with the files from helm/regions, and a GeoIP database of the lab's addresses."""

import os
import shutil
import struct
from ipaddress import IPv4Address
from pathlib import Path

from plan import Unusable

ADDRESS = "198.51.100.53"

# Degrees of longitude between neighboring regions.
REGION_SPACING = 20.0

# Type numbers of the MaxMind DB format.
STRING, DOUBLE, UINT16, UINT32, MAP, UINT64, ARRAY = 2, 3, 5, 6, 7, 9, 11

# Bytes between the search tree and the data section.
SEPARATOR = bytes(16)


def prepare(source: Path, folder: Path, regions: list[list[str]]) -> list[str]:
    """Installs the configuration in `folder`, and returns the server's command.

    `regions` has the public addresses of each region.
    """
    program = shutil.which("pdns_server", path=f"{os.environ.get('PATH', os.defpath)}:/usr/sbin")
    if not program:
        raise Unusable("pdns_server is not installed; run scripts/install deploy")
    folder.mkdir(exist_ok=True)
    for name in ("pdns.conf", "named.conf", "geo.zone"):
        try:
            text = (source / name).read_text()
        except OSError as error:
            raise Unusable(f"{error}; create it with helm/regions --powerdns") from error
        (folder / name).write_text(text.replace("/etc/powerdns", str(folder)))
    (folder / "city.mmdb").write_bytes(geoip_database(regions))
    return [
        program,
        f"--config-dir={folder}",
        f"--socket-dir={folder}",
        f"--local-address={ADDRESS}",
        "--disable-syslog",
        # Includes the results of health checks.
        "--loglevel=6",
    ]


def geoip_database(regions: list[list[str]]) -> bytes:
    """Returns a MaxMind DB file that places the regions from west to east on one latitude."""
    data = b""
    # Offsets into `data`, by the bits of an address.
    leaves: dict[str, int] = {}
    for number, addresses in enumerate(regions):
        leaves.update({f"{int(IPv4Address(address)):032b}": len(data) for address in addresses})
        location = _map(
            latitude=_double(45.0),
            longitude=_double(number * REGION_SPACING),
            # PowerDNS ignores a location without this field.
            accuracy_radius=_integer(UINT16, 10),
        )
        data += _map(location=location)

    prefixes = sorted({bits[:length] for bits in leaves for length in range(32)})
    count = len(prefixes)
    # A record below the node count is a node, one above it points to data, and the count is a miss.
    records = {prefix: number for number, prefix in enumerate(prefixes)}
    records.update({bits: count + len(SEPARATOR) + offset for bits, offset in leaves.items()})
    tree = b"".join(
        records.get(prefix + bit, count).to_bytes(3, "big") for prefix in prefixes for bit in "01"
    )
    metadata = _map(
        node_count=_integer(UINT32, count),
        record_size=_integer(UINT16, 24),
        ip_version=_integer(UINT16, 4),
        database_type=_string("Lab-City"),
        languages=_header(ARRAY, 0),
        binary_format_major_version=_integer(UINT16, 2),
        binary_format_minor_version=_integer(UINT16, 0),
        build_epoch=_integer(UINT64, 1),
        description=_map(),
    )
    return tree + SEPARATOR + data + b"\xab\xcd\xefMaxMind.com" + metadata


def _header(kind: int, size: int) -> bytes:
    """Encodes a field's type, and a size below 29."""
    return bytes([kind << 5 | size] if kind <= MAP else [size, kind - MAP])


def _string(text: str) -> bytes:
    return _header(STRING, len(text)) + text.encode("ascii")


def _double(number: float) -> bytes:
    return _header(DOUBLE, 8) + struct.pack("!d", number)


def _integer(kind: int, number: int) -> bytes:
    return _header(kind, 2) + number.to_bytes(2, "big")


def _map(**fields: bytes) -> bytes:
    entries = (_string(name) + value for name, value in fields.items())
    return _header(MAP, len(fields)) + b"".join(entries)
