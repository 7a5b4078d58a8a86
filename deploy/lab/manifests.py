"""Loads Kubernetes manifests from files, and looks them up by kind and name."""

import base64
import json
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from plan import DEPLOY, Unusable

# A Python with PyYAML, installed by `make test-deploy`. Used if this Python lacks PyYAML.
YAML_PYTHON = DEPLOY.parent / "target/tools/manifests/bin/python"

# Stores the applied manifests, in the lab's home directory.
MANIFESTS_FILE = "manifests.json"

# The only supported namespace. It matches docs/production/kubernetes.md.
NAMESPACE = "wcdn"

# A manifest, or an object inside one.
Json = dict[str, Any]


class Manifests:
    """All manifests of one cluster."""

    def __init__(self, documents: list[Json]):
        self.documents = documents

    def all(self, kind: str) -> list[Json]:
        return [document for document in self.documents if document["kind"] == kind]

    def find(self, kind: str, name: str) -> Json:
        for document in self.all(kind):
            if document["metadata"]["name"] == name:
                return document
        raise Unusable(f"the manifests have no {kind} {name}")

    def data(self, kind: str, name: str) -> dict[str, bytes]:
        """Returns the decoded data of a ConfigMap or a Secret."""
        document = self.find(kind, name)
        data = {key: text.encode() for key, text in (document.get("stringData") or {}).items()}
        for key, text in (document.get("data") or {}).items():
            data[key] = base64.b64decode(text) if kind == "Secret" else text.encode()
        return data


def save_manifests(home: Path, files: list[Path]) -> list[str]:
    """Saves manifest files in the lab's home directory, and returns the affected regions.

    A file's name up to the first dot is its region. A file replaces an earlier one with the same
    name, like a Helm upgrade.
    """
    regions, changed = _load_files(home), []
    for file in files:
        if not file.exists():
            raise Unusable(
                f"{file} does not exist; create it with helm template, see docs/production/kubernetes.md"
            )
        parsed = read_documents(file)
        region = file.name.split(".")[0]
        regions.setdefault(region, {})[file.name] = parsed + certificate_secrets(parsed)
        changed.append(region)
    path = home / MANIFESTS_FILE
    path.touch(mode=0o600)
    path.write_text(json.dumps(regions))
    return sorted(set(changed))


def load_manifests(home: Path) -> dict[str, Manifests]:
    """Returns each region's manifests, in the order that the regions were added."""
    return {
        region: Manifests([document for parsed in files.values() for document in parsed])
        for region, files in _load_files(home).items()
    }


def _load_files(home: Path) -> dict[str, dict[str, list[Json]]]:
    path = home / MANIFESTS_FILE
    text = path.read_text() if path.exists() else ""
    return dict(json.loads(text or "{}"))


def read_documents(file: Path) -> list[Json]:
    text = file.read_text()
    try:
        parsed = json.loads(text)
    except ValueError:
        parsed = parse_yaml(file, text)
    parsed = parsed if isinstance(parsed, list) else [parsed]
    return [document for entry in parsed if entry for document in entry.get("items", [entry])]


def parse_yaml(file: Path, text: str) -> list[Json]:
    """Parses YAML with PyYAML, in a subprocess if this Python does not have it."""
    try:
        import yaml
    except ImportError:
        return parse_yaml_in_subprocess(file)
    try:
        return list(yaml.load_all(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)))
    except yaml.YAMLError as error:
        raise Unusable(f"{file} is neither JSON nor YAML: {error}") from error


def parse_yaml_in_subprocess(file: Path) -> list[Json]:
    if not YAML_PYTHON.exists():
        raise Unusable(f"cannot read the YAML file {file}; install python3-yaml, or pass JSON")
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(file, folder)
        script = DEPLOY.parent / "tests/tools/manifests.py"
        result = subprocess.run(
            [YAML_PYTHON, script, "read", folder], capture_output=True, check=False
        )
    if result.returncode != 0:
        raise Unusable(f"{file} is neither JSON nor YAML: {result.stderr.decode().strip()}")
    return list(json.loads(result.stdout))


def certificate_secrets(documents: list[Json]) -> list[Json]:
    """Returns self-signed versions of the Secrets that cert-manager would create."""
    specs = [document["spec"] for document in documents if document["kind"] == "Certificate"]
    return [self_signed_secret(spec["secretName"], spec["dnsNames"]) for spec in specs]


def self_signed_secret(secret: str, names: list[str]) -> Json:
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
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise Unusable(
                f"openssl failed to create a certificate for {secret}: {result.stderr.strip()}"
            )
        data = {file.name: file.read_text() for file in (key, certificate)}
    return {"kind": "Secret", "metadata": {"name": secret}, "stringData": data}
