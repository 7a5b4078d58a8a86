"""A development network in separate processes, and its tenants."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import boto3
from botocore.config import Config
from support import eventually, run

EDGES = {"us-west-1": 4510, "eu-west-1": 4520, "asia-pacific-1": 4530}
PUBLISHER = "http://127.0.0.1:4590"

# Small objects stay in the spool unless their vault sets a shorter delay.
SETTINGS = {
    "WCDN_STORING__QUILT_DELAY": "1h",
    "WCDN_STORING__RETRY_AFTER": "500ms",
    "WCDN_LIMITS__KEY_PER_MINUTE": "0",
    "WCDN_LIMITS__FAILURES_PER_MINUTE": "0",
}

bucket_numbers = itertools.count()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Network:
    """`wcdn-dev --processes`. Its default ports are free, because the namespace is private."""

    def __init__(self, control_planes=1):
        self.home = Path(tempfile.mkdtemp())
        self.home.chmod(0o711)
        self.control_planes = control_planes
        self.spool = self.home / "control-plane/control-plane.db.spool"
        self.scheme, self.ca_file = "http", None
        self.restarted = {}

    def __enter__(self):
        options = ["--processes", "--data", self.home, "--disk-cache", "0"]
        options += ["--control-planes", str(self.control_planes)]
        banner = self.home / "banner"
        with banner.open("w") as output:
            self.dev = subprocess.Popen(["wcdn-dev", *options], stdout=output)
        eventually(lambda: banner.stat().st_size or self.dev.poll() is not None)
        assert self.dev.poll() is None, "wcdn-dev did not start"
        self.key = (self.home / "control-plane/api.key").read_text().strip()
        self.settings = dict(SETTINGS)
        if self.control_planes > 1:
            self.spool = self.home / "spool"
            self.spool.mkdir()
            self.settings["WCDN_UPLOADS__SPOOL_DIR"] = str(self.spool)
        for n in range(self.control_planes):
            self.restart_control_plane(n)
        return self

    def __exit__(self, *_):
        for process in self.restarted.values():
            process.kill()
            process.wait()
        self.dev.terminate()
        self.dev.wait()
        shutil.rmtree(self.home)

    def restart(self, name, program, admin_port, settings):
        """Kills a process with SIGKILL, starts it with these variables, and waits until it is ready."""
        config = self.home / f"processes/{name}.toml"
        if process := self.restarted.pop(name, None):
            process.kill()
            process.wait()
        else:
            pid = int(config.with_suffix(".pid").read_text())
            os.kill(pid, signal.SIGKILL)
            eventually(lambda: not Path(f"/proc/{pid}").exists())
        # Pytest shows the warnings on stderr when a test fails.
        command = [program, "--config", config, "--log", "warn"]
        process = subprocess.Popen(command, env=os.environ | settings, stdout=subprocess.DEVNULL)
        self.restarted[name] = process
        eventually(lambda: is_listening(admin_port) or process.poll() is not None)
        eventually(lambda: self.fetch(f"http://127.0.0.1:{admin_port}/readyz")[0] == 200)

    def restart_control_plane(self, n=0, **settings):
        name = f"control-plane-{n + 1}" if n else "control-plane"
        public_url = {"WCDN_S3__PUBLIC_URL": f"{self.scheme}://s3.test:{4550 + n}"}
        self.restart(name, "wcdn-control-plane", 4600 + n, self.settings | public_url | settings)

    def enable_tls(self):
        ca, ca_key, certificate, key = (
            str(self.home / name) for name in ["ca.crt", "ca.key", "tls.crt", "tls.key"]
        )
        new = ["openssl", "req", "-x509", "-nodes", "-newkey", "ec"]
        new += ["-pkeyopt", "ec_paramgen_curve:P-256", "-config", os.devnull]
        extensions = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"]
        options = [f"-addext={extension}" for extension in extensions]
        run(*new, *options, "-subj", "/CN=Test CA", "-out", ca, "-keyout", ca_key)
        new += ["-CA", ca, "-CAkey", ca_key, "-subj", "/CN=s3.test"]
        names = "subjectAltName=IP:127.0.0.1,DNS:s3.test,DNS:*.s3.test"
        run(*new, "-addext", names, "-out", certificate, "-keyout", key)
        self.scheme, self.ca_file = "https", ca
        self.settings |= {"WCDN_TLS__CERTIFICATE": certificate, "WCDN_TLS__KEY": key}
        self.restart_control_plane()
        edge = {
            "WCDN_CONTROL__ENDPOINTS": '["https://127.0.0.1:4501"]',
            "WCDN_CONTROL__CA_FILE": ca,
        }
        for name, port in EDGES.items():
            self.restart(name, "wcdn-node", port + 1, edge)

    def fetch(self, url, method="GET", body=None, headers=None):
        """Returns the status, headers and body of an HTTP request."""
        request = urllib.request.Request(url, body, headers or {}, method=method)
        context = ssl.create_default_context(cafile=self.ca_file) if self.ca_file else None
        try:
            response = urllib.request.urlopen(request, timeout=60, context=context)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers, response.read()

    def rest(self, method, path, body=None, key=None):
        """Makes a REST call that must succeed, by default as the operator."""
        headers = {"x-api-key": key or self.key, "content-type": "application/json"}
        if method == "PATCH":
            headers["if-match"] = "*"
        url = f"{self.scheme}://127.0.0.1:4500/api/v1{path}"
        data = None if body is None else json.dumps(body).encode()
        status, _, reply = self.fetch(url, method, data, headers)
        assert status < 300, reply
        return json.loads(reply or "null")

    def cli(self, *arguments, key=None):
        env = {"WCDN_API_KEY": key or self.key, "WCDN_ENDPOINT": f"{self.scheme}://127.0.0.1:4501"}
        if self.ca_file:
            env["WCDN_CA_FILE"] = self.ca_file
        return run("wcdn", *arguments, env=env)

    def edge(self, bucket, key, headers=None):
        url = f"http://127.0.0.1:4510/cdn/n/{bucket}/{urllib.parse.quote(key)}"
        status, _, body = self.fetch(url, headers=headers)
        return status, body

    def files(self, bucket):
        return self.rest("GET", f"/files?vault={bucket}")["items"]

    def wait_until_certified(self, bucket):
        def is_certified():
            return all(file["status"] == "certified" for file in self.files(bucket))

        # A batch takes at least a second, and listing files is expensive in a debug build.
        eventually(is_certified, interval=0.25)

    def spooled(self):
        """Returns the names of the entries in the spool."""
        return {name for name in os.listdir(self.spool) if not name.startswith("wcdn-spool-")}

    def purchases(self):
        """Returns how often the publisher has paid for each blob."""
        return json.loads(self.fetch(f"{PUBLISHER}/_stats")[2])["purchases"]

    @contextlib.contextmanager
    def publisher_down(self):
        headers = {"content-type": "application/json"}
        assert self.fetch(f"{PUBLISHER}/_faults", "PUT", b'{"status": 503}', headers)[0] < 300
        try:
            yield
        finally:
            self.fetch(f"{PUBLISHER}/_faults", "DELETE")


class Tenant:
    """An API key that is restricted to one owner, and its S3 credentials."""

    def __init__(self, network, name, **limits):
        self.network = network
        key = {"name": name, "scopes": ["files:read", "files:write"], "owners": [name]}
        if "owners" not in limits:
            network.rest("POST", "/tenants", {"name": name})
        created = network.rest("POST", "/keys", key | limits)
        self.id, self.key = created["id"], created["key"]
        self.load_credentials()

    def load_credentials(self):
        credentials = json.loads(self.network.cli("keys", "s3", self.id, "--json", key=self.key))
        self.access_key, self.secret = credentials["accessKeyId"], credentials["secretAccessKey"]
        self.endpoint, self.region = credentials["endpoint"], credentials["region"]
        self.s3 = self.client()

    def client(self, endpoint=None, style="path"):
        """Returns a boto3 client. It does not retry, so that tests see every error."""
        return boto3.client(
            "s3",
            endpoint_url=endpoint or self.endpoint,
            region_name=self.region,
            aws_access_key_id=self.access_key,
            aws_secret_access_key=self.secret,
            verify=self.network.ca_file,
            config=Config(s3={"addressing_style": style}, retries={"total_max_attempts": 1}),
        )

    def env(self):
        """Returns the variables that configure command-line clients."""
        return {
            "AWS_ACCESS_KEY_ID": self.access_key,
            "AWS_SECRET_ACCESS_KEY": self.secret,
            "AWS_REGION": self.region,
            "AWS_DEFAULT_REGION": self.region,
            "AWS_ENDPOINT_URL": self.endpoint,
        } | ({"AWS_CA_BUNDLE": self.network.ca_file} if self.network.ca_file else {})

    def new_bucket(self, **settings):
        """Creates a bucket through S3, and has the operator apply vault settings to it."""
        bucket = f"bucket-{next(bucket_numbers)}"
        self.s3.create_bucket(Bucket=bucket)
        if settings:
            self.network.rest("PATCH", f"/vaults/{bucket}", settings)
        return bucket
