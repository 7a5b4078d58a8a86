"""First and repeat visits in Chromium."""

import shutil
from collections.abc import Iterator
from dataclasses import dataclass

from comparison import Bench, add_ratio, add_values
from contenders import HOST, NGINX, TUNED_NGINX, WCDN, Contender, public_key_hash
from links import BROWSER, Profile
from measurement import Table
from programs import Client


@dataclass(frozen=True)
class Device:
    """A viewer's link and viewport."""

    name: str
    profile: Profile
    width: int
    height: int


MOBILE = Device("mobile", Profile(120, 5, loss_percent=1), 412, 823)
BROADBAND = Device("broadband", Profile(20, 50), 1350, 940)

# Limits for the largest contentful paint of a first mobile visit, relative to a peer.
TARGETS = {NGINX: 0.5, TUNED_NGINX: 0.9}
KEY_RESULTS = {NGINX: "PaintAgainstNginx", TUNED_NGINX: "PaintAgainstTunedNginx"}


@dataclass(frozen=True)
class Visit:
    """One page load, as `page_load.mjs` reports it. Times are seconds since navigation started."""

    first_paint: float
    largest_paint: float
    load: float
    # Requests that the browser's cache did not satisfy alone.
    requests: int
    # The time and the Base64 JPEG of each painted frame.
    frames: list[tuple[float, str]]


Visits = dict[Contender, list[Visit]]


@dataclass(frozen=True)
class PageLoads:
    first: Visits
    repeat: Visits


def measure(bench: Bench, device: Device) -> PageLoads:
    """Loads one page at a time, so that browsers do not compete for the CPU."""
    loads = PageLoads({it: [] for it in bench.contenders}, {it: [] for it in bench.contenders})
    profile = bench.folder / "profile"
    arguments = (bench.tools / "browser/node_modules", HOST, public_key_hash(bench.folder))
    with Client(bench.network, BROWSER, "page_load.mjs", *arguments) as browser:

        def visit(contender: Contender, seed: int, record: bool) -> Visit:
            bench.network.connect(BROWSER, contender.place, device.profile.link(seed))
            result = browser.call(
                address=contender.address,
                profile=str(profile),
                width=device.width,
                height=device.height,
                record=record,
            )
            return Visit(**result)

        for number, contender in bench.turns():
            loads.first[contender].append(visit(contender, 2 * number, record=device == MOBILE))
            loads.repeat[contender].append(visit(contender, 2 * number + 1, record=False))
            shutil.rmtree(profile)
    return loads


def tables(bench: Bench, device: Device, loads: PageLoads) -> Iterator[Table]:
    link = f"{device.profile}, {bench.default_congestion} by default"
    first = visit_table(f"first visit, {device.name} ({link})", loads.first)
    largest = {it: [visit.largest_paint for visit in loads.first[it]] for it in loads.first}
    for peer in bench.contenders:
        if peer != WCDN:
            limit = TARGETS.get(peer) if device == MOBILE else None
            add_ratio(first, "largest paint", largest, peer, limit)
            if limit is not None:
                first.key_result(KEY_RESULTS[peer])
    yield first

    repeat = visit_table(f"repeat visit, {device.name}", loads.repeat)
    requests = {it: [float(visit.requests) for visit in loads.repeat[it]] for it in loads.repeat}
    add_values(repeat, "requests sent", requests, "Count")
    yield repeat


def visit_table(title: str, visits: Visits) -> Table:
    table = Table(title)
    for what, field in (
        ("first contentful paint", "first_paint"),
        ("largest contentful paint", "largest_paint"),
        ("load time", "load"),
    ):
        results = {it: [getattr(visit, field) for visit in visits[it]] for it in visits}
        add_values(table, what, results, "Seconds")
    return table
