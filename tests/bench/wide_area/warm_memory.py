"""The memory that an edge needs for a large warm vault."""

import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from deployment import CONTROL_PLANE, Deployment
from measurement import MIB, BenchError, Settings, Table, wait_until

VAULT = "library"

TARGET_MIB = 64

# The control plane paces its scan of a vault, so a slow CPU can exceed the default timeout.
LOAD_TIMEOUT = 3600

# Exceeds the ten seconds for which the edge keeps freed memory. Any that remains is counted.
SETTLE_SECONDS = 15

# SQL for the columns in which a copy differs from the original file.
COPY_CHANGES = {
    "files": {"id": "new_file", "name": "CAST(new_name AS BLOB)", "folded": "new_name"},
    "versions": {"file": "new_file", "blob": "new_blob"},
    "blobs": {"id": "new_blob", "content": "new_blob", "digest": "new_blob"},
}


def warm_memory(deployment: Deployment, settings: Settings) -> Iterator[Table]:
    """Measures a region's only edge, which is a keeper of every blob."""
    count = settings.size(1_000_000)
    deployment.start(latency="mainnet")
    edge = deployment.start_edge("home", disk_mib=4096)
    deployment.cli("vaults", "create", VAULT, "--access=public", "--batch=false", "--epochs", "26")
    folder = deployment.write_folder({"original.txt": b"A small file with its own blob"})
    deployment.cli("upload", f"{folder}/", "--vault", VAULT, "--wait")
    deployment.stop(CONTROL_PLANE, is_graceful=True)
    copy_file(deployment.database, count - 1)
    deployment.start_control_plane()
    before = deployment.anonymous_mib(edge)

    def has_names() -> bool:
        progress = deployment.cli("vaults", "warm-status", VAULT).output["progress"]
        reasons = {cold["reason"] for region in progress for cold in region["cold"]}
        if reasons & {"over_allowance", "disk_full"}:
            raise BenchError(f"the vault does not fit: {progress}")
        return bool(reasons) and reasons <= {"fetching", "fetch_failed"}

    started = time.monotonic()
    deployment.cli("vaults", "update", VAULT, "--keep-warm")
    wait_until("the edge has every name", has_names, interval=2, timeout=LOAD_TIMEOUT)
    seconds = time.monotonic() - started
    time.sleep(SETTLE_SECONDS)
    table = Table(f"{count} unbatched warm files on one edge")
    names_mib = deployment.anonymous_mib(edge) - before
    table.add("added memory for names and the blob list", [names_mib], "MiB")
    table.add("time to load them", [seconds], "Seconds")
    # The copied blobs do not exist, so this edge's disk index does not grow.
    if settings.disk_index_bytes is not None:
        index_mib = settings.disk_index_bytes * count / MIB
        detail = f"the index takes {index_mib:.1f} MiB, measured on another edge"
        total_mib = names_mib + index_mib
        table.add("added memory, including the disk index", [total_mib], "MiB", TARGET_MIB, detail)
    yield table


def copy_file(path: Path, copies: int) -> None:
    """Copies the database's only file, and gives each copy a random blob ID."""
    with closing(sqlite3.connect(path)) as database:
        database.executescript(f"""
            PRAGMA cache_size = -524288;
            CREATE TEMP TABLE copies AS
            WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {copies})
            SELECT printf('fil_%024x', i) AS new_file, randomblob(32) AS new_blob,
                printf('%04d/%07d.txt', i / 1000, i) AS new_name FROM n;
        """)
        for table, changes in COPY_CHANGES.items():
            columns = [row[1] for row in database.execute(f"PRAGMA table_info({table})")]
            values = ", ".join(changes.get(column, column) for column in columns)
            database.execute(f"INSERT INTO {table} SELECT {values} FROM {table}, copies")
        database.execute("UPDATE vaults SET files = :n, bytes = bytes * :n", {"n": copies + 1})
        database.commit()
