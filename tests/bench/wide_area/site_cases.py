"""Replication of sites to distant regions: new edges, redeploys and rollbacks."""

import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing
from itertools import cycle, islice
from pathlib import Path

from deployment import CONTROL_PLANE, Deployment, Edge
from measurement import MIB, BenchError, Settings, Table, median, wait_until
from topology import REGIONS

SITE = "original"
INDEX = "index.html"

# About the size of an uncompressed manifest of 100 files. It is a constant, so that the baseline
# does not depend on the encoding that is being measured.
MANIFEST_BYTES = 14_000

# Longer than the control plane caches a built manifest.
MANIFEST_CACHE_SECONDS = 11

# The columns that distinguish a copy of a site. Copies share their stored files, so each path
# gets 32 random bytes; identical manifests would compress and deduplicate to almost nothing.
COPY_CHANGES = {
    "deploys": "id = suffix",
    "deploy_files": f"""deploy = suffix, path = CASE CAST(path AS TEXT) WHEN '{INDEX}' THEN path
        ELSE CAST(lower(hex(randomblob(32))) || '.html' AS BLOB) END""",
    "vaults": "id = substr(id, 1, 16) || suffix, name = suffix, folded = suffix",
    "sites": "name = 'site-' || suffix, live = suffix, vault = substr(vault, 1, 16) || suffix",
}


def new_edge(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures the time that distance adds to the start of a region's first edge."""
    network = deployment.network
    count = settings.size(2_000)
    sites = create_sites(deployment, count)

    def load(place: str) -> float:
        # Otherwise the far edge would get the manifests that were built for the edge at home.
        time.sleep(MANIFEST_CACHE_SECONDS)
        started = time.monotonic()
        edge = deployment.start_edge(place, is_alone=True)
        seconds = time.monotonic() - started
        if place == "far":
            # With the link cut, the edge can serve only the sites that it has really loaded.
            network.set_link("far", 0, loss_percent=100)
            for site in sites[:: -(count // 20)]:
                check_home_page(deployment, edge, site, INDEX.encode())
        deployment.stop(edge.name)
        return seconds

    # Otherwise only the first edge at home would pay for the database's cold cache.
    load("home")
    for loss in settings.loss_percents:
        at_home = []
        plain = []
        added = []
        sent_mib = []
        for _ in range(settings.rounds):
            link = network.use_standard_links(loss)
            plain.append(network.plain_download(count * MANIFEST_BYTES))
            at_home.append(load("home"))
            sent_before = network.bytes_sent_far()
            added.append(load("far") - at_home[-1])
            sent_mib.append((network.bytes_sent_far() - sent_before) / MIB)
        table = Table(f"a new edge loads {count} sites of 100 files, {link}")
        table.compare("added time", added, plain, 1.5)
        table.add("time in the home region", at_home, "Seconds")
        baseline = f"plain HTTP {count * MANIFEST_BYTES / MIB:.1f} MiB"
        table.add("sent to the edge", sent_mib, "MiB", detail=baseline)
        yield table


def rollback(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures rollbacks and unchanged redeploys, until three regions have confirmed them."""
    count = settings.size(10_000)
    global_links = deployment.network.use_global_links()
    deployment.start()
    edges = [deployment.start_edge(region) for region in REGIONS]
    folder = write_site(deployment, count)
    deploy = ("deploy", str(folder), "--site", SITE)

    def measure(links: str, has_targets: bool) -> Table:
        pages = {}
        for page in (b"first", b"second"):
            (folder / INDEX).write_bytes(page)
            pages[deployment.cli(*deploy).output["deploy"]["id"]] = page
        times = []
        # An even number of rollbacks ends at the deploy that matches the folder.
        for target, page in islice(cycle(pages.items()), 4 * settings.rounds):
            times.append(deployment.cli("rollback", "--site", SITE, "--to", target).seconds)
            for edge in edges:
                check_home_page(deployment, edge, SITE, page)
        redeploys = [deployment.cli(*deploy) for _ in range(settings.rounds)]
        if uploaded := sum(it.output["uploaded"] for it in redeploys):
            raise BenchError(f"unchanged redeploys uploaded {uploaded} files")

        table = Table(f"a site of {count} files, {links}")
        table.add(
            "rollback: time until confirmed, max",
            [max(times)],
            "Seconds",
            limit=1 if has_targets else None,
            detail=f"p50 {median(times):.2f} s",
        )
        table.add(
            "unchanged redeploy: time until confirmed",
            [it.seconds for it in redeploys],
            "Seconds",
            limit=5 if has_targets else None,
        )
        return table

    # The lossless links come first, because loss shrinks the windows of open connections.
    yield measure(global_links, has_targets=True)
    for loss in settings.loss_percents:
        yield measure(deployment.network.use_standard_links(loss), has_targets=loss == 0)


def write_site(deployment: Deployment, files: int) -> Path:
    """Writes files that contain their own path. A fifth are hashed, which deploys announce."""
    paths = [f"docs/{n // 100}/{n}.{'html' if n % 5 else '5f0e3a1b.js'}" for n in range(1, files)]
    return deployment.write_folder({path: path.encode() for path in [INDEX, *paths]})


def create_sites(deployment: Deployment, count: int) -> list[str]:
    """Deploys one site and copies it in the database. Returns the names of all sites."""
    deployment.start()
    edge = deployment.start_edge("home")
    deployment.cli("deploy", str(write_site(deployment, 100)), "--site", SITE)
    deployment.stop(edge.name)
    deployment.stop(CONTROL_PLANE, is_graceful=True)
    suffixes = [f"{number:012}" for number in range(1, count)]
    with closing(sqlite3.connect(deployment.database)) as database:
        database.execute("CREATE TEMP TABLE suffixes (suffix TEXT)")
        database.executemany("INSERT INTO suffixes VALUES (?)", [(it,) for it in suffixes])
        for table, changes in COPY_CHANGES.items():
            database.executescript(f"""
                CREATE TEMP TABLE copies AS SELECT * FROM suffixes CROSS JOIN {table};
                UPDATE copies SET {changes};
                ALTER TABLE copies DROP COLUMN suffix;
                INSERT INTO {table} SELECT * FROM copies;
                DROP TABLE copies;
            """)
    deployment.start_control_plane()
    # The copies have their own paths, so the control plane must build each manifest.
    with closing(sqlite3.connect(deployment.database)) as database:
        select = "SELECT COUNT(*) FROM site_manifests"
        wait_until(
            "every manifest is stored",
            lambda: database.execute(select).fetchall()[0][0] >= count,
            interval=1,
        )
    return [SITE, *(f"site-{suffix}" for suffix in suffixes)]


def check_home_page(deployment: Deployment, edge: Edge, site: str, page: bytes) -> None:
    reply = deployment.get(edge, "/", site)
    if reply.body != page:
        raise BenchError(f"{edge.name} does not serve the live deploy of {site}: {reply}")
