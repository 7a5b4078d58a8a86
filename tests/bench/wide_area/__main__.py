"""Benchmarks WCDN across regions, over the lab's packet-level links."""

import argparse
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

sys.path.append(str(Path(__file__).resolve().parents[3] / "deploy" / "lab"))

import site_cases
import transfer_cases
import warm_cases
import warm_memory
from deployment import Deployment, is_debug_build
from measurement import BenchError, Settings, Table, show
from topology import Network, become_root

CASES = {
    "pending": transfer_cases.pending,
    "upload": transfer_cases.upload,
    "read-after-write": transfer_cases.read_after_write,
    "new-edge": site_cases.new_edge,
    "rollback": site_cases.rollback,
    "keep-warm": warm_cases.keep_warm,
    "region-fills": warm_cases.region_fills,
    "warm-memory": warm_memory.warm_memory,
}

PROGRAMS = ("wcdn", "wcdn-node", "wcdn-control-plane", "wcdn-dev")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="wide_area", description=__doc__)
    add = parser.add_argument
    add("programs", type=Path, metavar="BIN_DIR", help="folder with the four WCDN programs")
    add("cases", nargs="*", metavar="CASE", help=f"any of {', '.join(CASES)} (default: all)")
    add("--rounds", type=int, default=3, help="rounds of each measurement (default: 3)")
    add("--quick", action="store_true", help="use a tenth of each size, as a smoke test")
    add(
        "--loss",
        type=float,
        action="append",
        metavar="PERCENT",
        help="packet loss in each direction; can be repeated (default: 0 and 0.1)",
    )
    add(
        "--congestion",
        default="cubic",
        help="TCP congestion control of all connections, including WCDN's (default: cubic)",
    )
    add(
        "--disk-index-bytes",
        type=float,
        metavar="BYTES",
        help="index memory per object from the disk scenario; warm-memory needs it for its total",
    )
    add("--json", action="store_true", help="print each table as one line of JSON")
    arguments = parser.parse_args()
    for case in arguments.cases:
        if case not in CASES:
            parser.error(f"unknown case {case}; choose from {', '.join(CASES)}")
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    for name in PROGRAMS:
        binary = arguments.programs / name
        if binary.is_file() and is_debug_build(binary):
            parser.error(f"{binary} is a debug build; run `make build`")
    return arguments


def run_case(case: str, arguments: argparse.Namespace) -> None:
    """Runs one case on a new deployment, and prints each table as soon as it is complete."""
    losses = arguments.loss or [0, 0.1]
    settings = Settings(arguments.rounds, arguments.quick, losses, arguments.disk_index_bytes)
    with (
        TemporaryDirectory(prefix="wcdn-wide-area-") as folder,
        Network() as network,
        Deployment(network, arguments.programs.resolve(), Path(folder)) as deployment,
    ):
        # Hosts differ in their default algorithm, which determines the throughput under loss.
        for place in network.hosts:
            network.force_congestion(place, arguments.congestion)
        for table in CASES[case](deployment, settings):
            show(table, arguments.json)


def main() -> int:
    arguments = parse_arguments()
    become_root()
    status = 0
    for case in arguments.cases or CASES:
        try:
            run_case(case, arguments)
        except (BenchError, OSError) as error:
            show(Table(case, error=str(error)), arguments.json)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
