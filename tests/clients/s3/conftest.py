"""Fixtures. Run these tests with `make test-clients ARGS=s3::`, which creates their namespace."""

import os
import subprocess

import pytest
from network import Network, Tenant


def pytest_configure(config):
    config.addinivalue_line("markers", "extended: a repetition that only `make test-all` runs")


def pytest_sessionstart():
    links = subprocess.check_output(["ip", "-oneline", "link", "show", "up"], text=True)
    if [line.split()[1] for line in links.splitlines()] != ["lo:"]:
        pytest.exit("S3 clients must run in a network namespace that has only loopback", 1)
    os.environ.update(
        AWS_EC2_METADATA_DISABLED="true",
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
    )


@pytest.fixture(scope="module")
def network():
    with Network() as network:
        yield network


@pytest.fixture(scope="module")
def alice(network):
    return Tenant(network, "alice")


@pytest.fixture
def s3(alice):
    return alice.s3


@pytest.fixture
def bucket(alice):
    return alice.new_bucket()
