"""A viewer in the lab that requests one URL through PowerDNS until its standard input closes.

Usage: dns_viewer.py URL MAX_CACHE_SECONDS

Prints a line of JSON per request. Each request has its own connection and thread, so that an
unreachable region does not delay the next one.
"""

import http.client
import json
import os
import select
import socket
import ssl
import struct
import sys
import threading
import time
from dataclasses import dataclass
from urllib.parse import SplitResult, urlsplit

POWERDNS = ("198.51.100.53", 53)

# In seconds.
REQUEST_INTERVAL = 0.25
REQUEST_TIMEOUT = 30
QUERY_TIMEOUT = 1

MAX_QUERIES = 30

# An A record with a compressed name. Its fields are the TTL and the address.
A_RECORD = struct.Struct("!6xI2x4s")


@dataclass
class Answer:
    addresses: list[str]
    ttl: int


def resolve(name: str) -> Answer:
    """Queries the A records. Like a resolver, it retransmits after a lost packet or an error."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!xHH", 1, 1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.settimeout(QUERY_TIMEOUT)
        for _ in range(MAX_QUERIES):
            udp.sendto(query, POWERDNS)
            try:
                records = list(A_RECORD.iter_unpack(udp.recv(512)[len(query) :]))
            except TimeoutError:
                continue
            if records:
                return Answer([socket.inet_ntoa(address) for _, address in records], records[0][0])
    sys.exit(f"PowerDNS did not resolve {name}")


def fetch(url: SplitResult, address: str) -> str:
    """Requests the URL at an address, and returns the name of the edge that served it."""
    # The lab's certificates are self-signed.
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE
    tcp = socket.create_connection((address, 443), REQUEST_TIMEOUT)
    with tls.wrap_socket(tcp, server_hostname=url.netloc) as stream:
        connection = http.client.HTTPConnection(url.netloc)
        connection.sock = stream
        connection.request("GET", url.path)
        response = connection.getresponse()
        response.read()
    if response.status != 200:
        raise http.client.HTTPException(f"status {response.status}")
    return response.headers["cache-status"].split('"')[1]


def report(url: SplitResult, address: str, answer: Answer) -> None:
    try:
        result = {"Ok": fetch(url, address)}
    except (OSError, http.client.HTTPException) as error:
        result = {"Err": f"{address}: {error!r}"}
    line = json.dumps({"addresses": answer.addresses, "ttl": answer.ttl, "edge": result})
    # A single write keeps the threads' lines apart.
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def main(url: SplitResult, max_cache_seconds: int) -> None:
    expires = 0.0
    while not select.select([sys.stdin], [], [], REQUEST_INTERVAL)[0]:
        if time.monotonic() >= expires:
            # The operator's DNS provider holds the CNAME record that points here.
            answer = resolve(f"geo.{url.netloc}")
            expires = time.monotonic() + min(answer.ttl, max_cache_seconds)
        threading.Thread(target=report, args=(url, answer.addresses[0], answer)).start()


main(urlsplit(sys.argv[1]), int(sys.argv[2]))
