"""Uploads from a distant region, and reads of new files there."""

import os
import secrets
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import cycle
from threading import Event

from deployment import Deployment, Edge
from measurement import MIB, BenchError, Settings, Table, median, quantile, require_all, wait_until
from topology import REGIONS

VAULT = "files"
VIEWERS = 8


def pending(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures concurrent downloads of pending files, during which other requests must succeed."""
    network = deployment.network
    size = settings.size(6 * MIB)
    start_without_publisher(deployment)
    # TCP remembers a connection's shortest round trip, so the delay must be there from the start.
    network.use_standard_links(0)
    edges = [deployment.start_edge("far") for _ in range(2)]
    for loss in settings.loss_percents:
        link = network.use_standard_links(loss)
        plain = []
        rounds = []
        for _ in range(settings.rounds):
            files = {secrets.token_hex(8): os.urandom(size) for _ in range(VIEWERS)}
            for name, content in files.items():
                deployment.post_file(VAULT, name, content)
            with ThreadPoolExecutor(VIEWERS) as pool:
                plain.append(max(pool.map(network.plain_download, [size] * VIEWERS)))
            sent_before = network.bytes_sent_far()
            seconds = download_all(deployment, edges, files)
            if network.bytes_sent_far() - sent_before < size * VIEWERS:
                raise BenchError("the files reached the far region before the measurement")
            rounds.append(seconds)
        table = Table(f"{VIEWERS} pending files of {size / MIB:.2g} MiB at once, {link}")
        table.compare("time", rounds, plain, 1.3)
        yield table


def upload(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures `wcdn upload` of one large file, from the start of the process until it exits."""
    size = settings.size(50 * MIB)
    start_without_publisher(deployment)

    def upload_from(place: str) -> float:
        folder = deployment.write_folder({"large.bin": os.urandom(size)})
        return deployment.cli("upload", str(folder), "--vault", VAULT, place=place).seconds

    at_home = [upload_from("home") for _ in range(settings.rounds)]
    for loss in settings.loss_percents:
        link = deployment.network.use_standard_links(loss)
        plain = []
        far = []
        for _ in range(settings.rounds):
            plain.append(deployment.network.plain_upload(bytes(size)))
            far.append(upload_from("far"))
        table = Table(f"CLI upload of {size // MIB} MiB, {link}")
        table.compare("time", far, plain, 1.5)
        table.add("time in the home region", at_home, "Seconds")
        yield table


def read_after_write(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures the time from an upload's acknowledgement until every region has served it."""
    uploads = settings.size(200)
    links = deployment.network.use_global_links()
    deployment.start(latency="mainnet")
    edges = [deployment.start_edge(region) for region in REGIONS]
    deployment.cli("vaults", "create", VAULT, "--access=public")

    def poll(name: str, content: bytes, edge: Edge) -> None:
        is_served = partial(serves, deployment, edge, name, content)
        wait_until(f"{edge.name} serves {name}", is_served, interval=0.005)

    waits = []
    with ThreadPoolExecutor(len(edges)) as pool:
        for number in range(uploads):
            # Every second upload overwrites a file that the edges have cached.
            name = f"{number // 2}.bin"
            content = os.urandom(10 << 10)
            deployment.post_file(VAULT, name, content)
            acknowledged = time.monotonic()
            list(pool.map(partial(poll, name, content), edges))
            waits.append(time.monotonic() - acknowledged)
    table = Table(f"{uploads} uploads of 10 KiB, {links}")
    p50 = f"p50 {median(waits):.2f} s"
    table.add("acknowledged until served by all, p99", [quantile(waits, 0.99)], "Seconds", 1, p50)
    yield table


def start_without_publisher(deployment: Deployment) -> None:
    deployment.start()
    deployment.keep_uploads_pending()
    deployment.start_edge("home")
    deployment.cli("vaults", "create", VAULT, "--access=public")


def serves(deployment: Deployment, edge: Edge, name: str, content: bytes) -> bool:
    return deployment.get(edge, f"/cdn/n/{VAULT}/{name}").body == content


def download_all(deployment: Deployment, edges: list[Edge], files: dict[str, bytes]) -> float:
    """Returns the seconds to download all files at once, while probing lookups and receipts."""
    finished = Event()
    lookup_edges = cycle(edges)

    def look_up() -> bool:
        path = f"/cdn/n/{VAULT}/absent-{secrets.token_hex(8)}"
        return deployment.get(next(lookup_edges), path).status == 404

    def ping() -> bool:
        try:
            deployment.cli("edges", "ping", "--wait")
        except BenchError:
            return False
        return True

    def repeat(probe: Callable[[], bool], interval: float) -> list[bool]:
        results = [probe()]
        while not finished.wait(interval):
            results.append(probe())
        return results

    with ThreadPoolExecutor(len(files) + 2) as pool:
        started = time.monotonic()
        running = pool.map(partial(serves, deployment), cycle(edges), files, files.values())
        lookups = pool.submit(repeat, look_up, 0.3)
        receipts = pool.submit(repeat, ping, 1)
        try:
            downloads = list(running)
        finally:
            finished.set()
        seconds = time.monotonic() - started
        require_all(downloads, "downloads were incomplete")
        require_all(lookups.result(), "name lookups failed")
        require_all(receipts.result(), "receipts were incomplete")
        return seconds
