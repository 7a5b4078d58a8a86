"""Single transfers, each of which isolates one cause of a slow page."""

import filecmp
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path

import wan
from comparison import Bench, Results, add_ratio, add_values
from contenders import CERTIFICATE, HOST, TUNED_NGINX, Contender
from links import DOWNLOADER, Profile
from measurement import BenchError, Table
from programs import Client, run
from sample_site import LARGE_FILE, MEDIUM_FILE, SMALL_FILE

# Long enough for the previous connection's packets to leave the link.
DRAIN_SECONDS = 0.5


def first_viewer(bench: Bench, site: Path) -> Table:
    """Reports the size of the first stylesheet response. Also checks and warms every server."""
    stylesheet = next(site.glob("assets/*.css"))
    files = [stylesheet, *(it for it in site.rglob("*") if it.is_file() and it != stylesheet)]
    sizes = {it: [fetch_and_check(bench, it, site, files)[0]] for it in bench.contenders}
    table = Table(f"a stylesheet of {stylesheet.stat().st_size} bytes")
    add_values(table, "bytes sent to the first viewer after a deploy", sizes, "Count")
    return table


def fetch_and_check(
    bench: Bench, contender: Contender, site: Path, files: list[Path]
) -> list[float]:
    """Downloads files over a link without limits, and returns the size of each as it was sent."""
    copies = bench.folder / "copies" / contender.place
    command: list[str | Path] = ["curl", "--silent", "--show-error", "--fail", "--fail-early"]
    command += ["--compressed", "--create-dirs", "--max-time", "120"]
    command += ["--cacert", bench.folder / CERTIFICATE]
    command += ["--connect-to", f"::{contender.address}:", "--write-out", "%{size_download}\n"]
    names = [str(file.relative_to(site)) for file in files]
    for name in names:
        url = f"https://{HOST}/{name.removesuffix('index.html')}"
        command += [url, "--output", copies / name]
    bench.network.enter(DOWNLOADER)
    sizes = run(*command).split()
    _, different, missing = filecmp.cmpfiles(site, copies, names, shallow=False)
    if different or missing:
        raise BenchError(f"{contender.name} returned the wrong content for {different + missing}")
    return [float(size) for size in sizes]


def download(bench: Bench) -> Table:
    profile = Profile(120, 20, loss_percent=1)
    results = measure(bench, profile, "last_byte", lambda _: {"file": asdict(LARGE_FILE)})
    table = Table(f"a download of 3 MB ({profile}, {bench.default_congestion} by default)")
    add_values(table, "time from connect to last byte", results, "Seconds", 2.5)
    table.key_result("LossyDownload")
    return table


def urgent(bench: Bench) -> Table:
    profile = Profile(120, 5)

    def job(number: int) -> dict[str, object]:
        # Slow start is over by then. Each round meets another phase of congestion control.
        after = 2 + number / bench.rounds
        return {"file": asdict(SMALL_FILE), "downloads": [asdict(LARGE_FILE)] * 6, "after": after}

    results = measure(bench, profile, "last_byte", job)
    table = Table(f"an urgent 20 kB response behind six downloads ({profile})")
    add_values(table, "time from request to last byte", results, "Seconds")
    add_ratio(table, "the same", results, TUNED_NGINX, 1.2)
    table.key_result("UrgentResponse")
    return table


def first_byte(bench: Bench) -> Table:
    profile = Profile(120, 20)
    results = measure(bench, profile, "first_byte", lambda _: {"file": asdict(MEDIUM_FILE)})
    round_trip = profile.round_trip_ms / 1000
    trips = {it: [float(round(time / round_trip)) for time in results[it]] for it in results}
    table = Table(f"the first body byte of 40 kB on a new connection ({profile})")
    add_values(table, "time from connect", results, "Seconds")
    add_values(table, "round trips from connect", trips, "Count", 3)
    table.key_result("RoundTrips")
    return table


CASES = {"first-byte": first_byte, "urgent": urgent, "download": download}


def measure(
    bench: Bench, profile: Profile, field: str, job: Callable[[int], dict[str, object]]
) -> Results:
    """Runs each round on all servers at once, each over its own link."""
    results: Results = {it: [] for it in bench.contenders}
    with ExitStack() as stack:
        arguments = ("transfer.mjs", HOST, bench.folder / CERTIFICATE)
        clients = {
            it: stack.enter_context(Client(bench.network, DOWNLOADER, *arguments)) for it in results
        }
        # A client's first connection is slower, because it loads and compiles code.
        for contender, client in clients.items():
            bench.network.connect(DOWNLOADER, contender.place, wan.Link())
            client.call(address=contender.address, file=asdict(SMALL_FILE))
        pool = stack.enter_context(ThreadPoolExecutor(len(results)))

        def transfer(contender: Contender, number: int) -> float:
            # Staggered starts keep the handshakes from competing for the CPU.
            position = (bench.contenders.index(contender) + number) % len(results)
            time.sleep(DRAIN_SECONDS + 0.05 * position)
            bench.network.connect(DOWNLOADER, contender.place, profile.link(number))
            return float(clients[contender].call(address=contender.address, **job(number))[field])

        for number in range(bench.rounds):
            pending = {it: pool.submit(transfer, it, number) for it in results}
            for contender, seconds in pending.items():
                results[contender].append(seconds.result())
    return results
