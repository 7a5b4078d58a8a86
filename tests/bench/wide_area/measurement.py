"""Settings, timing and result tables. `src/claims/lab.rs` reads the tables as JSON."""

import json
import math
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace
from typing import Literal

MIB = 1 << 20

# Seconds after which any single step counts as failed.
TIMEOUT = 900

Unit = Literal["Millis", "Seconds", "Times", "Count", "MiB"]

FORMATS = {
    "Millis": "{:.2f} ms",
    "Seconds": "{:.2f} s",
    "Times": "{:.2f}x",
    "Count": "{:.0f}",
    "MiB": "{:.1f} MiB",
}


class BenchError(Exception):
    """A failure that prevents a measurement."""


@dataclass(frozen=True)
class Settings:
    rounds: int
    is_quick: bool
    loss_percents: list[float]
    disk_index_bytes: float | None

    def size(self, full: int) -> int:
        return full // 10 if self.is_quick else full


@dataclass(frozen=True)
class Row:
    """One result: the median of `rounds`."""

    what: str
    rounds: list[float]
    unit: Unit
    limit: float | None
    detail: str
    # A variant of `KeyResult` in `src/figures/key_result.rs`.
    key_result: str | None = None

    def __str__(self) -> str:
        value = median(self.rounds)
        render = FORMATS[self.unit].format
        target = ""
        if self.limit is not None:
            target = f"≤ {render(self.limit)}{'' if value <= self.limit else ', missed'}"
        return f"  {self.what:<50} {render(value):>10}  {target:<17} {self.detail}".rstrip()


@dataclass
class Table:
    title: str
    rows: list[Row] = field(default_factory=list)
    error: str | None = None

    def add(
        self,
        what: str,
        rounds: list[float],
        unit: Unit,
        limit: float | None = None,
        detail: str = "",
    ) -> None:
        self.rows.append(Row(what, rounds, unit, limit, detail))

    def key_result(self, name: str) -> None:
        """Repeats the last row in the summary of the benchmark page."""
        self.rows[-1] = replace(self.rows[-1], key_result=name)

    def compare(self, what: str, wcdn: list[float], plain: list[float], limit: float) -> None:
        """Adds the ratio of two durations, round by round."""
        ratios = [ours / theirs for ours, theirs in zip(wcdn, plain, strict=True)]
        detail = f"WCDN {median(wcdn):.2f} s, plain HTTP {median(plain):.2f} s"
        self.add(f"{what}, relative to plain HTTP", ratios, "Times", limit, detail)

    def __str__(self) -> str:
        if self.error is not None:
            return f"{self.title}: not measured: {self.error}"
        return "\n".join([self.title, *map(str, self.rows)])


def require_all(successes: list[bool], what: str) -> None:
    """Fails the case unless every operation succeeded."""
    if not all(successes):
        raise BenchError(f"{successes.count(False)} of {len(successes)} {what}")


def show(table: Table, as_json: bool) -> None:
    print(json.dumps(asdict(table), allow_nan=False) if as_json else table, flush=True)


def quantile(values: list[float], share: float) -> float:
    """Returns the nearest-rank quantile, as `src/figures.rs` does."""
    return sorted(values)[math.ceil(share * len(values)) - 1]


def median(values: list[float]) -> float:
    return quantile(values, 0.5)


def wait_until(
    what: str, condition: Callable[[], bool], interval: float = 0.02, timeout: float = TIMEOUT
) -> None:
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() > deadline:
            raise BenchError(f"timed out after {timeout} s waiting until {what}")
        time.sleep(interval)
