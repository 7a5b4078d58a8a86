"""What the programs are made of: crates, as cargo chooses them, and packages of the pages in the control plane."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# A JSON object, such as a package from `cargo metadata`.
Json = dict[str, Any]

PROGRAMS = ["wcdn", "wcdn-node", "wcdn-control-plane", "wcdn-dev"]

TARGETS = {"amd64": "x86_64-unknown-linux-gnu", "arm64": "aarch64-unknown-linux-gnu"}

# Swagger UI lies in it as an archive, which a build takes into the control plane. No program links the crate.
ARCHIVED = "utoipa-swagger-ui-vendored"

# Where pages are, once they are built, and what is then said of the packages in them.
PAGES = Path(__file__).resolve().parent.parent / "dashboard/dist"
PAGES_TEXT = re.compile(r"^## (\S+) - (\S+) \((.+)\)$", re.MULTILINE)
# Styles say it themselves, and no more: name, version, licence, address.
STYLES_TEXT = re.compile(r"/\*! ((\S+) v(\S+) \| (.+?)(?: License)? \| .+?) \*/")


def crates(arch: str) -> dict[str, Json]:
    """The packages that programs for this architecture are built of, by their ids, as `cargo metadata` describes them.
    `needs` of each has the ids of those that it uses."""
    target = TARGETS[arch]
    packages = [word for name in PROGRAMS for word in ("--package", name)]
    shown = ["--edges", "normal", "--prefix", "none", "--format", "{p}"]
    # Metadata alone would bring what only tests use.
    lines = cargo("tree", *packages, *shown, "--target", target).splitlines()
    names = {tuple(line.split()[:2]) for line in lines if line}
    told = json.loads(cargo("metadata", "--format-version", "1", "--filter-platform", target))
    found = {
        one["id"]: one
        for one in told["packages"]
        if (one["name"], "v" + one["version"]) in names or one["name"] == ARCHIVED
    }
    for node in told["resolve"]["nodes"]:
        if node["id"] in found:
            found[node["id"]]["needs"] = [
                one["pkg"]
                for one in node["deps"]
                if one["pkg"] in found
                and (
                    found[one["pkg"]]["name"] == ARCHIVED
                    or any(kind["kind"] is None for kind in one["dep_kinds"])
                )
            ]
    return found


def pages() -> Iterator[tuple[str, str, str, str]]:
    """Name, version, licence and its text of each package in the pages; none before these are built."""
    file = PAGES / "licenses.md"
    if not file.exists():
        return
    _, *parts = PAGES_TEXT.split(file.read_text("utf-8"))
    if not parts:
        sys.exit(f"{file} lists no packages; rebuild the dashboard")
    for name, version, licence, text in zip(*[iter(parts)] * 4, strict=True):
        yield name, version, licence, text.strip()
    for style in sorted(PAGES.glob("assets/*.css")):
        for text, name, version, licence in STYLES_TEXT.findall(style.read_text("utf-8")):
            yield name, version, licence, text


def cargo(*words: str) -> str:
    command = [os.environ.get("CARGO", "cargo"), *words, "--locked"]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout
