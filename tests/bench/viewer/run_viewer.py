"""Measures page loads and transfers over emulated viewer links, for WCDN, nginx and Caddy."""

import argparse
import os
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

sys.path.append(str(Path(__file__).resolve().parents[1] / "wide_area"))
sys.path.append(str(Path(__file__).resolve().parents[3] / "deploy" / "lab"))

import contenders
import filmstrip
import links
import page_loads
import sample_site
import transfers
from comparison import Bench
from deployment import Deployment, is_debug_build
from measurement import BenchError, Table, show
from topology import Network, become_root

CASES = ("mobile", "broadband", *transfers.CASES)

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).resolve().parents[3] / "target"))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("programs", type=Path, metavar="BIN_DIR", help="folder with the four WCDN programs")
    add("cases", nargs="*", metavar="CASE", help=f"any of {', '.join(CASES)} (default: all)")
    add("--edge", type=Path, metavar="FILE", help="edge to measure (default: BIN_DIR/wcdn-node)")
    add("--baseline-edge", type=Path, metavar="FILE", help="older edge to add as a contender")
    add("--immutable", action="store_true", help="pass --immutable to `wcdn deploy`")
    add("--rounds", type=int, default=7, help="rounds of each measurement (default: 7)")
    add("--filmstrip", type=Path, metavar="FILE", help="save the mobile page loads as a JPEG")
    add(
        "--tools",
        type=Path,
        default=TARGET / "tools",
        metavar="DIR",
        help="folder that `scripts/install bench` fills (default: target/tools)",
    )
    add("--json", action="store_true", help="print each table as one line of JSON")
    arguments = parser.parse_intermixed_args()
    for case in arguments.cases:
        if case not in CASES:
            parser.error(f"unknown case {case}; choose from {', '.join(CASES)}")
    arguments.cases = arguments.cases or CASES
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    if arguments.filmstrip and "mobile" not in arguments.cases:
        parser.error("--filmstrip needs the mobile case")
    if arguments.filmstrip and not arguments.filmstrip.parent.is_dir():
        parser.error(f"the folder of {arguments.filmstrip} does not exist")
    arguments.edge = arguments.edge or arguments.programs / "wcdn-node"
    for edge in filter(None, (arguments.edge, arguments.baseline_edge)):
        if not edge.is_file():
            parser.error(f"{edge} is missing; run `make build`")
        if is_debug_build(edge):
            parser.error(f"{edge} is a debug build; run `make build`")
    return arguments


def run(arguments: argparse.Namespace) -> Iterator[Table]:
    tools = arguments.tools.resolve()
    with (
        TemporaryDirectory(prefix="wcdn-viewer-") as name,
        Network(links.ADDRESSES) as network,
        Deployment(network, arguments.programs.resolve(), Path(name)) as deployment,
    ):
        folder = Path(name)
        congestion = links.prepare(network)
        site = sample_site.build(folder / "site")
        contenders.create_certificate(folder)
        peers = contenders.start_peers(deployment, site, tools)
        edges = contenders.start_edges(deployment, arguments.edge, arguments.baseline_edge)
        options = ["--immutable"] if arguments.immutable else []
        deployment.cli("deploy", str(site), "--site", contenders.SITE, *options)
        bench = Bench(network, edges + peers, folder, tools, arguments.rounds, congestion)
        yield transfers.first_viewer(bench, site)
        yield from measure(bench, arguments)


def measure(bench: Bench, arguments: argparse.Namespace) -> Iterator[Table]:
    # Transfers and mobile loads mostly wait for their own links, so they can overlap.
    with ThreadPoolExecutor(1) as background:
        selected = [case for name, case in transfers.CASES.items() if name in arguments.cases]
        pending = [background.submit(case, bench) for case in selected]
        if "mobile" in arguments.cases:
            visits = page_loads.measure(bench, page_loads.MOBILE)
            yield from page_loads.tables(bench, page_loads.MOBILE, visits)
        for table in pending:
            yield table.result()
    if "mobile" in arguments.cases and arguments.filmstrip:
        filmstrip.save(bench, visits.first, arguments.filmstrip.resolve())
    # Chromium's CPU time is much of a broadband load, so nothing else runs beside it.
    if "broadband" in arguments.cases:
        visits = page_loads.measure(bench, page_loads.BROADBAND)
        yield from page_loads.tables(bench, page_loads.BROADBAND, visits)


def main() -> int:
    arguments = parse_arguments()
    become_root()
    try:
        for table in run(arguments):
            show(table, arguments.json)
    except (BenchError, OSError) as error:
        show(Table("remaining cases", error=str(error)), arguments.json)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
