"""The running servers, the order of their rounds, and the rows that compare them."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from contenders import WCDN, Contender
from measurement import FORMATS, Table, Unit, median
from topology import Network

# Each contender's value in each round.
Results = dict[Contender, list[float]]


@dataclass(frozen=True)
class Bench:
    network: Network
    contenders: list[Contender]
    folder: Path
    tools: Path
    rounds: int
    default_congestion: str

    def turns(self) -> Iterator[tuple[int, Contender]]:
        """Yields each round with each contender. Every round starts with another contender."""
        for number in range(self.rounds):
            first = number % len(self.contenders)
            for contender in self.contenders[first:] + self.contenders[:first]:
                yield number, contender


def add_values(
    table: Table, what: str, results: Results, unit: Unit, limit: float | None = None
) -> None:
    """Adds WCDN's result, with the medians of the other contenders as its detail."""
    render = FORMATS[unit].format
    peers = [f"{it.name} {render(median(results[it]))}" for it in results if it != WCDN]
    table.add(what, results[WCDN], unit, limit, ", ".join(peers))


def add_ratio(
    table: Table, what: str, results: Results, peer: Contender, limit: float | None = None
) -> None:
    """Adds WCDN's time divided by a peer's, round by round."""
    ratios = [ours / theirs for ours, theirs in zip(results[WCDN], results[peer], strict=True)]
    sides = [f"{it.name} {median(results[it]):.2f} s" for it in (WCDN, peer)]
    table.add(f"{what}, relative to {peer.name}", ratios, "Times", limit, ", ".join(sides))
