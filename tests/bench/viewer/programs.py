"""Third-party programs: single commands, and Node.js clients that run one job after another."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any, Self

from measurement import BenchError
from topology import Network

SCRIPTS = Path(__file__).resolve().parent

# The host's proxy settings must not reach the clients.
ENVIRONMENT = {name: os.environ[name] for name in ("PATH", "CHROMIUM") if name in os.environ}


def run(*command: str | Path) -> bytes:
    """Runs a command in the calling thread's place, and returns its output."""
    result = subprocess.run(command, env=ENVIRONMENT, capture_output=True, check=False)
    if result.returncode != 0:
        raise BenchError(f"{command[0]} failed: {result.stderr.decode()[-1000:]}")
    return result.stdout


class Client:
    """A script that uses `jobs.mjs`. It starts once, so that its startup delays no measurement."""

    def __init__(self, network: Network, place: str, script: str, *arguments: str | Path) -> None:
        self.script = script
        network.enter(place)
        self.process = subprocess.Popen(
            ["node", SCRIPTS / script, *arguments],
            env=ENVIRONMENT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.communicate()

    def call(self, **job: object) -> Any:
        assert self.process.stdin and self.process.stdout, "both are pipes"
        print(json.dumps(job), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise BenchError(f"{self.script} exited")
        reply = json.loads(line)
        if "error" in reply:
            raise BenchError(f"{self.script} failed for {job}: {reply['error']}")
        return reply["result"]
