"""Lists the Rust crates and dashboard packages that the release binaries contain."""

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

PROGRAMS = ["wcdn", "wcdn-node", "wcdn-image", "wcdn-control-plane", "wcdn-dev"]

TARGETS = {
    "amd64": "x86_64-unknown-linux-gnu",
    "arm64": "aarch64-unknown-linux-gnu",
    "macos-amd64": "x86_64-apple-darwin",
    "macos-arm64": "aarch64-apple-darwin",
}

# No binary links this crate, but the build embeds its Swagger UI archive in the control plane.
SWAGGER_UI_CRATE = "utoipa-swagger-ui-vendored"

# The built dashboard, and the heading of each package in its licenses.md.
DASHBOARD_DIST = Path(__file__).resolve().parent.parent / "dashboard/dist"
LICENCE_HEADING = re.compile(r"^## (\S+) - (\S+) \((.+)\)$", re.MULTILINE)
# A CSS package has only a banner comment, with its name, version, licence and URL.
CSS_BANNER = re.compile(r"/\*! ((\S+) v(\S+) \| (.+?)(?: License)? \| .+?) \*/")


def released_programs(arch: str) -> list[str]:
    """Returns the binaries that are released for a key of TARGETS."""
    return ["wcdn"] if arch.startswith("macos-") else PROGRAMS


def resolve_crates(arch: str) -> dict[str, Json]:
    """Returns the `cargo metadata` packages of the binaries for an architecture, by ID.

    Each package gets a `dependency_ids` list with its direct dependencies.
    """
    target = TARGETS[arch]
    programs = released_programs(arch)
    package_options = [argument for name in programs for argument in ("--package", name)]
    tree_options = ["--edges", "normal", "--prefix", "none", "--format", "{p}"]
    # `cargo metadata` alone would include test-only dependencies.
    lines = cargo("tree", *package_options, *tree_options, "--target", target).splitlines()
    names = {tuple(line.split()[:2]) for line in lines if line}
    metadata = json.loads(cargo("metadata", "--format-version", "1", "--filter-platform", target))
    by_id = {
        package["id"]: package
        for package in metadata["packages"]
        if (package["name"], "v" + package["version"]) in names
        or (package["name"] == SWAGGER_UI_CRATE and "wcdn-control-plane" in programs)
    }
    for node in metadata["resolve"]["nodes"]:
        if node["id"] in by_id:
            by_id[node["id"]]["dependency_ids"] = [
                dependency["pkg"]
                for dependency in node["deps"]
                if dependency["pkg"] in by_id
                and (
                    by_id[dependency["pkg"]]["name"] == SWAGGER_UI_CRATE
                    or any(kind["kind"] is None for kind in dependency["dep_kinds"])
                )
            ]
    return by_id


def dashboard_packages() -> Iterator[tuple[str, str, str, str]]:
    """Yields each dashboard package's name, version, licence and licence text.

    Yields nothing if the dashboard has not been built.
    """
    file = DASHBOARD_DIST / "licenses.md"
    if not file.exists():
        return
    _, *parts = LICENCE_HEADING.split(file.read_text("utf-8"))
    if not parts:
        sys.exit(f"{file} lists no packages; rebuild the dashboard")
    for name, version, licence, text in zip(*[iter(parts)] * 4, strict=True):
        yield name, version, licence, text.strip()
    for stylesheet in sorted(DASHBOARD_DIST.glob("assets/*.css")):
        for text, name, version, licence in CSS_BANNER.findall(stylesheet.read_text("utf-8")):
            yield name, version, licence, text


def cargo(*arguments: str) -> str:
    command = [os.environ.get("CARGO", "cargo"), *arguments, "--locked"]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout
