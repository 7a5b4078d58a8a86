"""Warm vaults and fills between regions, with mainnet latency."""

import json
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import cycle
from random import Random

from deployment import AGGREGATOR_PORTS, PUBLISHER_PORT, STORAGE_NODE_PORTS, Deployment, Edge
from measurement import MIB, BenchError, Settings, Table, median, quantile, wait_until
from topology import ADDRESSES, REGIONS

VAULT = "library"
FILE_BYTES = 10 << 10
FILL_PORTS = (6000, 6001, 6002)

# Requests from an edge to control planes, aggregators and other regions.
OUTGOING_METRICS = (
    "wcdn_names_asked_total",
    "wcdn_origin_requests_total",
    "wcdn_region_fill_lookups_total",
)


def keep_warm(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures the cost of warming a vault, and the first read of each of its files."""
    links = start_regions(deployment)
    files = {f"{n}.bin": os.urandom(FILE_BYTES) for n in range(settings.size(10_000))}
    deployment.cli(
        "vaults", "create", VAULT, "--access=public", "--batch-delay", "20s", "--keep-warm"
    )
    folder = deployment.write_folder(files)
    deployment.cli("upload", f"{folder}/", "--vault", VAULT, "--wait", "--timeout", "14m")
    wait_until("the vault is warm", partial(is_warm, deployment), interval=1)
    sent = sum(deployment.walrus_stats(port)["body_bytes"] for port in AGGREGATOR_PORTS)
    library = stored_bytes(deployment)
    table = Table(f"warming {len(files)} files of 10 KiB in three regions, {links}")
    sizes = f"sent {sent / MIB:.1f} MiB, stored {library / MIB:.1f} MiB"
    table.add("aggregator bytes, relative to the library", [sent / library], "Times", 1.1, sizes)
    yield table

    # The uploads left names and content in memory.
    deployment.restart_edges()
    wait_for_links(deployment)
    wait_until("the vault is warm again", partial(is_warm, deployment), interval=1)
    before = outgoing_requests(deployment)
    names = Random(1).sample(list(files), len(files))
    millis = [
        1000 * timed_read(deployment, edge, f"/cdn/n/{VAULT}/{name}", files[name])
        for name, edge in zip(names, cycle(deployment.edges))
    ]
    outgoing = outgoing_requests(deployment) - before
    if outgoing != 0:
        raise BenchError(f"{outgoing:.0f} requests left a region while reading warm files")
    table = Table(f"{len(files)} warm files of 10 KiB on nine restarted edges, {links}")
    spread = f"p50 {median(millis):.2f} ms, max {max(millis):.2f} ms"
    table.add("first read, p99", [quantile(millis, 0.99)], "Millis", 20, spread)
    yield table


def region_fills(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures misses of blobs that another region holds, and of blobs that no region holds."""
    links = start_regions(deployment)
    holder = next(edge for edge in deployment.edges if edge.region == "home")
    readers = [edge for edge in deployment.edges if edge.region == "far"] * settings.rounds
    without_fills = deployment.start_edge("far", is_alone=True)
    # Each measurement has its own blob, so that none hits an aggregator's cache.
    contents = [os.urandom(FILE_BYTES) for _ in range(3 * len(readers))]
    with ThreadPoolExecutor(8) as pool:
        paths = [f"/cdn/{it}" for it in pool.map(partial(publish, deployment), contents)]
    blobs = zip(paths, contents, strict=True)
    held = []
    missing = []
    baseline = []
    for edge in readers:
        shared = next(blobs)
        timed_read(deployment, holder, *shared)
        missing.append(timed_read(deployment, edge, *next(blobs)))
        baseline.append(timed_read(deployment, without_fills, *next(blobs)))
        held.append(timed_read(deployment, edge, *shared))
    table = Table(f"fills between regions, {links}")
    table.add("10 KiB that only another region holds", held, "Seconds", 0.4)
    added = [ours - theirs for ours, theirs in zip(missing, baseline, strict=True)]
    times = f"with fills {median(missing):.2f} s, without {median(baseline):.2f} s"
    table.add("10 KiB that no region holds: added time", added, "Seconds", 0.2, times)
    yield table


def start_regions(deployment: Deployment) -> str:
    """Starts three regions of three edges with disks and fills, and describes their links."""
    links = deployment.network.use_full_mesh()
    deployment.start(latency="mainnet")
    # One client stands for all viewers.
    shared = ["limits.misses_per_client = 0"]
    for region in REGIONS:
        addresses = [f"{ADDRESSES[region]}:{port}" for port in FILL_PORTS]
        shared.append(f"region_fills.regions.{region} = {json.dumps(addresses)}")
    for region in REGIONS:
        for port in FILL_PORTS:
            listen = f'region_fills.listen = "{ADDRESSES[region]}:{port}"'
            deployment.start_edge(region, disk_mib=512, config=[*shared, listen])
    wait_for_links(deployment)
    return links


def wait_for_links(deployment: Deployment) -> None:
    def is_linked(edge: Edge) -> bool:
        return deployment.metric(edge, "wcdn_region_fill_regions") == len(REGIONS) - 1

    for edge in deployment.edges:
        wait_until(f"{edge.name} reaches the other regions", partial(is_linked, edge), interval=0.2)


def is_warm(deployment: Deployment) -> bool:
    progress = deployment.cli("vaults", "warm-status", VAULT).output["progress"]
    warm = {it["region"] for it in progress if it["warmShare"] == 1 and not it["cold"]}
    return warm == set(REGIONS)


def stored_bytes(deployment: Deployment) -> int:
    """Returns the size of the blobs that the publisher stored, including the quilts' padding."""

    def size(blob: str) -> int:
        reply = deployment.network.request("walrus", AGGREGATOR_PORTS[0], f"/v1/blobs/{blob}")
        if reply.status != 200:
            raise BenchError(f"cannot read the blob {blob}: {reply}")
        return len(reply.body)

    with ThreadPoolExecutor(16) as pool:
        return sum(pool.map(size, deployment.walrus_stats(PUBLISHER_PORT)["purchases"]))


def outgoing_requests(deployment: Deployment) -> float:
    counts = [deployment.metric(edge, it) for edge in deployment.edges for it in OUTGOING_METRICS]
    counts += [deployment.walrus_stats(port)["requests"] for port in STORAGE_NODE_PORTS]
    return sum(counts)


def publish(deployment: Deployment, content: bytes) -> str:
    """Stores a blob that the control plane does not know, and returns its ID."""
    network = deployment.network
    reply = network.request("walrus", PUBLISHER_PORT, "/v1/blobs", method="PUT", body=content)
    if reply.status != 200:
        raise BenchError(f"cannot store a blob: {reply}")
    return str(json.loads(reply.body)["newlyCreated"]["blobObject"]["blobId"])


def timed_read(deployment: Deployment, edge: Edge, path: str, content: bytes) -> float:
    started = time.monotonic()
    reply = deployment.get(edge, path)
    seconds = time.monotonic() - started
    if reply.body != content:
        raise BenchError(f"{edge.name} did not serve {path}: {reply.status} {reply.body[:200]!r}")
    return seconds
