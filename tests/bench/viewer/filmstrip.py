"""An image of the mobile page load, with one row of frames for each server."""

import math
from pathlib import Path

from comparison import Bench
from measurement import median
from page_loads import MOBILE, Visit, Visits
from programs import SCRIPTS, run

COLUMNS = 10

# The time between two columns is a multiple of this.
STEP_SECONDS = 0.05

STYLE = """
    body { margin: 0; font: 13px sans-serif; color: #222; background: white }
    table { border-spacing: 6px }
    caption { padding: 8px }
    th { font-weight: normal; white-space: nowrap }
    th[scope=row] { text-align: left; line-height: 1.5 }
    td div { width: 80px; height: 160px; background-size: cover; outline: 1px solid #bbb }
    td .painted { outline: 3px solid #1a9850 }
"""


def save(bench: Bench, visits: Visits, file: Path) -> None:
    """Shows each server's visit with the median largest contentful paint."""
    typical = {contender: median_visit(rounds) for contender, rounds in visits.items()}
    slowest = max(visit.largest_paint for visit in typical.values())
    step = math.ceil(slowest / COLUMNS / STEP_SECONDS) * STEP_SECONDS
    times = [step * column for column in range(1, COLUMNS + 1)]
    header = "".join(f"<th>{time:.2f} s</th>" for time in times)
    rows = "".join(row(contender.name, visit, times) for contender, visit in typical.items())
    caption = (
        f"First visit at {MOBILE.profile}; median of {bench.rounds}. "
        "Green frames follow the largest contentful paint (LCP)."
    )
    page = bench.folder / "filmstrip.html"
    page.write_text(
        f"<!doctype html><style>{STYLE}</style>"
        f"<table><caption>{caption}</caption><tr><th></th>{header}</tr>{rows}</table>"
    )
    run("node", SCRIPTS / "screenshot.mjs", bench.tools / "browser/node_modules", page, file)


def median_visit(visits: list[Visit]) -> Visit:
    middle = median([visit.largest_paint for visit in visits])
    return next(visit for visit in visits if visit.largest_paint == middle)


def row(name: str, visit: Visit, times: list[float]) -> str:
    label = f"<b>{name}</b><br>LCP {visit.largest_paint:.2f} s<br>Load {visit.load:.2f} s"
    cells = "".join(cell(visit, time) for time in times)
    return f"<tr><th scope=row>{label}</th>{cells}</tr>"


def cell(visit: Visit, time: float) -> str:
    painted = [jpeg for painted_at, jpeg in visit.frames if painted_at <= time]
    style = f"background-image: url(data:image/jpeg;base64,{painted[-1]})" if painted else ""
    state = "painted" if visit.largest_paint <= time else ""
    return f'<td><div class="{state}" style="{style}"></div></td>'
