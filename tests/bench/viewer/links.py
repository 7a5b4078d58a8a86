"""The benchmark's hosts, and the links between viewers and servers."""

import os
from contextlib import suppress
from dataclasses import dataclass

import topology
import wan
from topology import Network

# The places of the two kinds of client.
BROWSER = "browser"
DOWNLOADER = "downloader"

# A link tells its directions apart by address order, so the clients have the highest addresses.
ADDRESSES = {
    **topology.ADDRESSES,
    "nginx": "10.77.4.1",
    "tuned-nginx": "10.77.5.1",
    "caddy": "10.77.6.1",
    BROWSER: "10.77.100.1",
    DOWNLOADER: "10.77.101.1",
}


@dataclass(frozen=True)
class Profile:
    """A viewer's connection. The rate and the loss apply to each direction."""

    round_trip_ms: int
    megabits: int
    loss_percent: int = 0

    def link(self, seed: int) -> wan.Link:
        """Returns a link whose bottleneck queue holds one bandwidth-delay product."""
        round_trip = self.round_trip_ms / 1000
        return wan.Link(
            delay=round_trip / 2,
            loss=self.loss_percent / 100,
            rate=self.megabits * 1e6,
            queue=round_trip,
            seed=seed,
        )

    def __str__(self) -> str:
        loss = f"{self.loss_percent}%" if self.loss_percent else "no"
        return f"{self.round_trip_ms} ms, {self.megabits} Mbit/s, {loss} loss"


def prepare(network: Network) -> str:
    """Gives every host loss-based congestion control by default, and returns its name."""
    # A router that waits for a CPU adds delay. Only the host's root may raise its priority.
    with suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, network.router.pid or 0, -10)
    try:
        set_default_congestion(network, "cubic")
    except (PermissionError, FileNotFoundError):
        # A namespace can default only to an algorithm in `tcp_allowed_congestion_control`.
        set_default_congestion(network, "reno")
        return "Reno"
    return "CUBIC"


def set_default_congestion(network: Network, algorithm: str) -> None:
    for place in network.hosts:
        network.set_sysctl(place, "tcp_congestion_control", algorithm)
