"""Manifests of Kubernetes: read from files, and found by what they are."""

import base64
import json
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from plan import DEPLOY, Unusable

# What `make test-deploy` installs reads YAML, where this Python does not.
READER = DEPLOY.parent / "target/tools/manifests/bin/python"

# In the home of a lab.
FILE = "manifests.json"

# The only namespace there is, as docs/production/kubernetes.md has it.
NAMESPACE = "wcdn"

# A manifest, or an object inside one.
Json = dict[str, Any]


class Manifests:
    """All that is in a cluster."""

    def __init__(self, documents: list[Json]):
        self.documents = documents

    def all(self, kind: str) -> list[Json]:
        return [one for one in self.documents if one["kind"] == kind]

    def find(self, kind: str, name: str) -> Json:
        for one in self.all(kind):
            if one["metadata"]["name"] == name:
                return one
        raise Unusable(f"the manifests have no {kind} {name}")

    def texts(self, kind: str, name: str) -> dict[str, bytes]:
        """What a ConfigMap or a Secret has in it, as bytes."""
        one = self.find(kind, name)
        texts = {key: text.encode() for key, text in (one.get("stringData") or {}).items()}
        for key, text in (one.get("data") or {}).items():
            texts[key] = base64.b64decode(text) if kind == "Secret" else text.encode()
        return texts


def take(home: Path, files: list[Path]) -> list[str]:
    """Puts down what a lab is to run, and names the regions that these files are of: what precedes the
    first dot of a name. A file takes the place of the one that had its name, as an upgraded release does.
    """
    regions, changed = _files(home), []
    for file in files:
        if not file.exists():
            raise Unusable(
                f"{file} does not exist; create it with helm template, see docs/production/kubernetes.md"
            )
        found = documents(file)
        region = file.name.split(".")[0]
        regions.setdefault(region, {})[file.name] = found + certificates(found)
        changed.append(region)
    there = home / FILE
    there.touch(mode=0o600)
    there.write_text(json.dumps(regions))
    return sorted(set(changed))


def taken(home: Path) -> dict[str, Manifests]:
    """The manifests of each region, in the order in which regions came."""
    return {
        region: Manifests([document for found in files.values() for document in found])
        for region, files in _files(home).items()
    }


def _files(home: Path) -> dict[str, dict[str, list[Json]]]:
    there = home / FILE
    text = there.read_text() if there.exists() else ""
    return dict(json.loads(text or "{}"))


def documents(file: Path) -> list[Json]:
    text = file.read_text()
    try:
        found = json.loads(text)
    except ValueError:
        found = yaml(file, text)
    found = found if isinstance(found, list) else [found]
    return [one for some in found if some for one in some.get("items", [some])]


def yaml(file: Path, text: str) -> list[Json]:
    """By whatever is there to read it."""
    try:
        import yaml as reader
    except ImportError:
        return by_tool(file)
    try:
        return list(reader.load_all(text, getattr(reader, "CSafeLoader", reader.SafeLoader)))
    except reader.YAMLError as error:
        raise Unusable(f"{file} is neither JSON nor YAML: {error}") from error


def by_tool(file: Path) -> list[Json]:
    if not READER.exists():
        raise Unusable(f"cannot read the YAML file {file}; install python3-yaml, or pass JSON")
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(file, folder)
        script = DEPLOY.parent / "tests/tools/manifests.py"
        made = subprocess.run([READER, script, "read", folder], capture_output=True, check=False)
    if made.returncode != 0:
        raise Unusable(f"{file} is neither JSON nor YAML: {made.stderr.decode().strip()}")
    return list(json.loads(made.stdout))


def certificates(documents: list[Json]) -> list[Json]:
    """The secrets that cert-manager would make, signed by nobody but themselves."""
    wanted = [one["spec"] for one in documents if one["kind"] == "Certificate"]
    return [certified(spec["secretName"], spec["dnsNames"]) for spec in wanted]


def certified(secret: str, names: list[str]) -> Json:
    if not shutil.which("openssl"):
        raise Unusable(
            f"openssl is not installed; it is required to create the certificate for {secret}"
        )
    with tempfile.TemporaryDirectory() as folder:
        key, certificate = Path(folder, "tls.key"), Path(folder, "tls.crt")
        command = [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
        ]
        command += [
            "-nodes",
            "-days",
            "30",
            "-subj",
            "/",
            "-keyout",
            str(key),
            "-out",
            str(certificate),
        ]
        command += ["-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in names)]
        made = subprocess.run(command, capture_output=True, text=True, check=False)
        if made.returncode != 0:
            raise Unusable(
                f"openssl failed to create a certificate for {secret}: {made.stderr.strip()}"
            )
        texts = {file.name: file.read_text() for file in (key, certificate)}
    return {"kind": "Secret", "metadata": {"name": secret}, "stringData": texts}
