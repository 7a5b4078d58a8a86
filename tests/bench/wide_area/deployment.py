"""A control plane, edges and the Walrus simulator, as processes on the benchmark's network.

The default configuration has only released settings, so that two versions can be compared.
"""

import dataclasses
import json
import re
import secrets
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from machine import Machine
from measurement import TIMEOUT, BenchError, wait_until
from topology import ADDRESSES, Network, Reply

HOME = ADDRESSES["home"]
WALRUS = f"http://{ADDRESSES['walrus']}"
PUBLISHER_PORT = 4590
AGGREGATOR_PORTS = (4591, 4592, 4593)
STORAGE_NODE_PORTS = (4594, 4595, 4596)
ORIGINS = ", ".join(f'{{name = "aggregator-{n}", url = "{WALRUS}:459{n}"}}' for n in (1, 2, 3))
CONTROL_PLANE = "control-plane"

# Panic messages that identify a debug build, as in src/release_build.rs.
DEBUG_MESSAGES = (b"attempt to add with overflow", b"unsafe precondition(s) violated")


def is_debug_build(binary: Path) -> bool:
    content = binary.read_bytes()
    return all(message in content for message in DEBUG_MESSAGES)


@dataclass(frozen=True)
class Edge:
    """An edge's public port is followed by its admin, gossip and peer ports."""

    name: str
    place: str
    region: str
    port: int


@dataclass(frozen=True)
class Completed:
    """A successful CLI command."""

    seconds: float
    output: Any


class Deployment:
    def __init__(self, network: Network, programs: Path, folder: Path) -> None:
        self.network = network
        self.programs = programs
        self.folder = folder
        self.database = folder / "store" / "wcdn.db"
        self.database.parent.mkdir()
        self.running: dict[str, Machine] = {}
        self.edges: list[Edge] = []
        for name in ("api", "cluster", "signing", "master"):
            key_file = folder / f"{name}.key"
            key_file.touch(mode=0o600)
            key_file.write_text(secrets.token_hex(32))
        self.api_key = (folder / "api.key").read_text()
        self.control_command = ["wcdn-control-plane", "--config", self._write_control_config()]
        self.issuer_key = self._run("home", [*self.control_command, "issuer-key"], {}).strip()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self.running):
            self.stop(name)

    def start(self, latency: str = "instant") -> None:
        """Starts the simulator with a latency profile, and the control plane."""
        command = ["wcdn-dev", "--latency", latency, "walrus", "--address", ADDRESSES["walrus"]]
        self.spawn("walrus", "walrus", command)
        self.wait_for("walrus", PUBLISHER_PORT, "/_stats")
        self.start_control_plane()

    def start_control_plane(self) -> None:
        self.spawn(CONTROL_PLANE, "home", self.control_command)
        self.wait_for(CONTROL_PLANE, 4600, "/readyz")

    def start_edge(
        self,
        place: str,
        *,
        is_alone: bool = False,
        disk_mib: int = 0,
        config: Sequence[str] = (),
        program: str = "wcdn-node",
    ) -> Edge:
        """Starts an edge and waits until it has every site. A lone edge has its own region."""
        name = f"{place}-{len(self.edges)}"
        edge = Edge(name, place, name if is_alone else place, 5000 + 4 * len(self.edges))
        if disk_mib:
            disk = f'cache.disk = {{path = "{self.folder / name}-disk", size = "{disk_mib} MiB"}}'
            config = [*config, disk]
        file = self._write_edge_config(edge, "\n".join(config))
        self.spawn(name, place, [program, "--config", file])
        self.edges.append(edge)
        self.wait_for(name, edge.port + 1, "/readyz", b"ready")
        return edge

    def restart_edges(self) -> None:
        """Kills every edge before it starts any, so that only their disks keep content."""
        for edge in self.edges:
            self.stop(edge.name)
        for edge in self.edges:
            file = self.folder / f"{edge.name}.toml"
            self.spawn(edge.name, edge.place, ["wcdn-node", "--config", str(file)])
            self.wait_for(edge.name, edge.port + 1, "/readyz", b"ready")

    def stop(self, name: str, *, is_graceful: bool = False) -> None:
        process = self.running.pop(name).process
        assert process is not None, "only started machines are listed"
        if is_graceful:
            process.terminate()
        else:
            process.kill()
        process.wait()

    def keep_uploads_pending(self) -> None:
        faults = b'{"refuse": true}'
        reply = self.network.request(
            "walrus", PUBLISHER_PORT, "/_faults", method="PUT", body=faults
        )
        if reply.status != 200:
            raise BenchError(f"cannot disable the publisher: {reply}")

    def get(self, edge: Edge, path: str, site: str | None = None) -> Reply:
        """Sends a request from a viewer in the edge's region."""
        headers = {"Host": f"{site}.localhost"} if site else {}
        return self.network.request(edge.place, edge.port, path, headers=headers)

    def metric(self, edge: Edge, name: str) -> float:
        """Returns the sum of a metric's series."""
        reply = self.network.request(edge.place, edge.port + 1, "/metrics")
        if reply.status != 200:
            raise BenchError(f"cannot read the metrics of {edge.name}: {reply}")
        values = re.findall(rf"^{name}\b.* (\S+)$", reply.body.decode(), re.MULTILINE)
        return sum(map(float, values))

    def anonymous_mib(self, edge: Edge) -> float:
        process = self.running[edge.name].process
        assert process is not None, "only started machines are listed"
        status = Path(f"/proc/{process.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) / 1024

    def walrus_stats(self, port: int) -> dict[str, Any]:
        reply = self.network.request("walrus", port, "/_stats")
        if reply.status != 200:
            raise BenchError(f"cannot read the simulator's statistics on port {port}: {reply}")
        return dict(json.loads(reply.body))

    def cli(self, *arguments: str, place: str = "home") -> Completed:
        environment = {"WCDN_ENDPOINT": f"http://{HOME}:4501", "WCDN_API_KEY": self.api_key}
        started = time.monotonic()
        output = self._run(place, ["wcdn", *arguments, "--json"], environment)
        return Completed(time.monotonic() - started, json.loads(output))

    def post_file(self, vault: str, name: str, content: bytes) -> None:
        """Uploads a file through REST, which returns at the moment of the acknowledgement."""
        boundary = secrets.token_hex(16)
        part = f"--{boundary}\r\nContent-Disposition: form-data; name="
        head = f'{part}"vault"\r\n\r\n{vault}\r\n{part}"file"; filename="{name}"\r\n\r\n'
        form = head.encode() + content + f"\r\n--{boundary}--\r\n".encode()
        headers = {
            "X-API-Key": self.api_key,
            "Content-Type": f"multipart/form-data; boundary={boundary}",
        }
        reply = self.network.request(
            "home", 4500, "/api/v1/files", method="POST", body=form, headers=headers
        )
        if reply.status != 201:
            raise BenchError(f"cannot upload {name}: {reply}")

    def write_folder(self, files: dict[str, bytes]) -> Path:
        root = Path(tempfile.mkdtemp(dir=self.folder))
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(content)
        return root

    def spawn(self, name: str, place: str, command: list[str]) -> None:
        """Starts a server. A relative program name refers to the folder of WCDN programs."""
        server = dataclasses.replace(
            self.network.hosts[place],
            command=[self.programs / command[0], *command[1:]],
            environment={"HOME": str(self.folder), "TMPDIR": str(self.folder)},
        )
        server.start(self.folder / f"{name}.log")
        self.running[name] = server

    def wait_for(self, name: str, port: int, path: str, body: bytes | None = None) -> None:
        """Waits until a server returns 200 for a path. Fails with its log if it exits."""
        server = self.running[name]

        def is_ready() -> bool:
            if not server.runs():
                log = (self.folder / f"{name}.log").read_text()
                raise BenchError(f"{name} exited: {log[-1000:]}")
            reply = self.network.request(server.place, port, path)
            return reply.status == 200 and body in (None, reply.body.strip())

        wait_until(f"{name} is ready", is_ready)

    def _run(self, place: str, command: list[str], environment: dict[str, str]) -> str:
        self.network.enter(place)
        try:
            return subprocess.run(
                [self.programs / command[0], *command[1:]],
                cwd=self.folder,
                env={"HOME": str(self.folder), **environment},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT,
                check=True,
            ).stdout
        except subprocess.CalledProcessError as error:
            output = error.stderr or error.stdout
            raise BenchError(f"{' '.join(command)} failed: {output[-1000:]}") from error
        except subprocess.TimeoutExpired as error:
            raise BenchError(f"{' '.join(command)} timed out after {TIMEOUT} s") from error

    def _write_control_config(self) -> str:
        file = self.folder / "control-plane.toml"
        file.write_text(f"""
            origin = [{ORIGINS}]
            publisher = [{{name = "publisher", url = "{WALRUS}:4590"}}]
            listen.http = "{HOME}:4500"
            listen.grpc = "{HOME}:4501"
            listen.gossip = "{HOME}:4501"
            listen.admin = "{HOME}:4600"
            gossip.region = "home"
            store.path = "{self.database}"
            cluster.key_file = "{self.folder}/cluster.key"
            cluster.signing_key_file = "{self.folder}/signing.key"
            keys.fixed_key_file = "{self.folder}/api.key"
            encryption.master_key_file = "{self.folder}/master.key"
            backup.destination = "none"
            walrus = {{network = "local", proofs = false}}
            health.allow_private = true
            limits = {{key_per_minute = 1000000, drain_delay = "0s"}}
            sites = {{domain = "localhost", url_scheme = "http"}}
        """)
        return str(file)

    def _write_edge_config(self, edge: Edge, extra: str) -> str:
        address = ADDRESSES[edge.place]
        seeds = [f"{address}:{it.port + 2}" for it in self.edges if it.region == edge.region]
        if edge.region == "home":
            seeds.append(f"{HOME}:4501")
        file = self.folder / f"{edge.name}.toml"
        file.write_text(f"""
            origin = [{ORIGINS}]
            node.id = "{edge.name}"
            node.region = "{edge.region}"
            node.url = "http://{address}:{edge.port}"
            node.state_dir = "{self.folder / edge.name}"
            listen.edge = "{address}:{edge.port}"
            listen.admin = "{address}:{edge.port + 1}"
            listen.peer = "{address}:{edge.port + 3}"
            gossip.listen = "{address}:{edge.port + 2}"
            gossip.seeds = {json.dumps(seeds)}
            gossip.issuer_keys = ["{self.issuer_key}"]
            walrus.storage_nodes = ["{WALRUS}:4594", "{WALRUS}:4595", "{WALRUS}:4596"]
            cluster.key_file = "{self.folder}/cluster.key"
            control.endpoints = ["http://{HOME}:4501"]
            {extra}
        """)
        return str(file)
