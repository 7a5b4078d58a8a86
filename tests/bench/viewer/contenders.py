"""The servers. Each has its own host, and serves the same files with the same certificate."""

import base64
import hashlib
import os
import shutil
from dataclasses import dataclass
from pathlib import Path

from deployment import Deployment
from links import ADDRESSES
from measurement import BenchError
from programs import SCRIPTS, run

SITE = "shop"
HOST = f"{SITE}.localhost"

# The certificate and its key, in the deployment's folder.
CERTIFICATE = "tls.crt"
KEY = "tls.key"


@dataclass(frozen=True)
class Contender:
    name: str
    place: str

    @property
    def address(self) -> str:
        return ADDRESSES[self.place]


WCDN = Contender("WCDN", "far")
BASELINE = Contender("baseline edge", "third")
NGINX = Contender("default nginx", "nginx")
TUNED_NGINX = Contender("tuned nginx", "tuned-nginx")
CADDY = Contender("Caddy", "caddy")


def start_peers(deployment: Deployment, site: Path, tools: Path) -> list[Contender]:
    nginx = find_peer("nginx", tools)
    start_nginx(deployment, NGINX, nginx, site, "")
    start_tuned_nginx(deployment, nginx, site)
    start_caddy(deployment, find_peer("caddy", tools), site)
    return [NGINX, TUNED_NGINX, CADDY]


def start_edges(deployment: Deployment, edge: Path, baseline: Path | None) -> list[Contender]:
    deployment.start()
    edges = {WCDN: edge, BASELINE: baseline} if baseline else {WCDN: edge}
    for contender, program in edges.items():
        start_edge(deployment, contender, program)
    return list(edges)


def start_edge(deployment: Deployment, contender: Contender, program: Path) -> None:
    folder = deployment.folder
    config = [
        f'listen.tls = "{contender.address}:443"',
        f'tls.certificate = "{folder / CERTIFICATE}"',
        f'tls.key = "{folder / KEY}"',
    ]
    deployment.start_edge(contender.place, config=config, program=str(program.resolve()))


def start_tuned_nginx(deployment: Deployment, program: str, site: Path) -> None:
    deployment.network.force_congestion(TUNED_NGINX.place, "bbr")
    deployment.network.set_sysctl(TUNED_NGINX.place, "tcp_notsent_lowat", "16384")
    root = deployment.folder / "precompressed"
    shutil.copytree(site, root)
    texts = [file for file in root.rglob("*") if file.suffix in (".html", ".css", ".js")]
    run("node", SCRIPTS / "precompress.mjs", *texts)
    start_nginx(deployment, TUNED_NGINX, program, root, (SCRIPTS / "tuned.conf").read_text())


def start_nginx(
    deployment: Deployment, contender: Contender, program: str, root: Path, tuning: str
) -> None:
    prefix = deployment.folder / contender.place
    prefix.mkdir()
    for name in (CERTIFICATE, KEY):
        shutil.copy(deployment.folder / name, prefix)
    shutil.copy(SCRIPTS / "nginx.conf", prefix)
    (prefix / "tuned.conf").write_text(tuning)
    (prefix / "html").symlink_to(root)
    command = [program, "-p", str(prefix), "-c", "nginx.conf", "-e", "stderr"]
    deployment.spawn(contender.place, contender.place, command)
    deployment.wait_for(contender.place, 80, "/")


def start_caddy(deployment: Deployment, program: str, site: Path) -> None:
    folder = deployment.folder
    file = folder / "Caddyfile"
    file.write_text(f"""
        {{
            admin off
            auto_https off
        }}
        :80 {{
            respond 200
        }}
        {HOST} {{
            tls {folder / CERTIFICATE} {folder / KEY}
            root * {site}
            encode zstd gzip
            file_server
        }}
    """)
    deployment.spawn(CADDY.place, CADDY.place, [program, "run", "--config", str(file)])
    deployment.wait_for(CADDY.place, 80, "/")


def find_peer(name: str, tools: Path) -> str:
    """Finds a peer in the same folders as `src/process.rs`."""
    folders = [tools / "nginx/sbin", tools / "peers/bin", *os.get_exec_path(), "/usr/sbin"]
    found = shutil.which(name, path=os.pathsep.join(map(str, folders)))
    if found is None:
        raise BenchError(f"{name} is missing; run `scripts/install bench`")
    return found


def create_certificate(folder: Path) -> None:
    options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    names = ["-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}"]
    run("openssl", *options.split(), *names, "-keyout", folder / KEY, "-out", folder / CERTIFICATE)


def public_key_hash(folder: Path) -> str:
    """Returns the hash by which Chromium trusts the certificate."""
    public_key = run("openssl", "pkey", "-in", folder / KEY, "-pubout", "-outform", "der")
    return base64.b64encode(hashlib.sha256(public_key).digest()).decode()
