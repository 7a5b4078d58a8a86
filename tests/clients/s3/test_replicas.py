"""Two control planes that share PostgreSQL and a spool directory."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import BotoCoreError
from network import EDGES, Network
from support import (
    MIB,
    Upload,
    assert_one_writer_wins,
    eventually,
    extended,
    fails,
    listing,
    noise,
    read,
)

# Raise this for a soak test.
OUTAGE_SECONDS = 1


@pytest.fixture(scope="module")
def network():
    with Network(control_planes=2) as network:
        yield network


@pytest.fixture(scope="module")
def other(alice):
    """A client of the second control plane."""
    return alice.client("http://s3.test:4551")


def test_each_control_plane_reads_the_writes_of_the_other_at_once(network, s3, other, bucket):
    for n, (writer, reader) in enumerate([(s3, other), (other, s3)] * 3):
        etag = writer.put_object(Bucket=bucket, Key="a", Body=noise(n, 1000))["ETag"]
        assert read(reader, bucket, "a") == noise(n, 1000)
        assert listing(reader, bucket) == {"a": etag}
    assert network.spooled()
    s3.delete_object(Bucket=bucket, Key="a")
    with fails(404):
        other.head_object(Bucket=bucket, Key="a")
    other.delete_bucket(Bucket=bucket)
    with fails(404, "NoSuchBucket"):
        s3.put_object(Bucket=bucket, Key="a", Body=b"a")
    eventually(lambda: not network.spooled())


def test_a_multipart_upload_spans_control_planes_and_a_crash(network, alice, s3, other):
    bucket = alice.new_bucket(batchDelay=1)
    first, last = noise(1, 5 * MIB), b"the end"
    upload = Upload(s3, bucket, "parts")
    upload.add(other, 1, first)
    upload.add(s3, 2, last)
    network.restart_control_plane(1)
    upload.complete(s3)
    assert read(other, bucket, "parts") == first + last
    network.wait_until_certified(bucket)
    eventually(lambda: not network.spooled())
    assert read(other, bucket, "parts") == first + last


def test_conditional_writes_have_one_winner_across_control_planes(s3, other, bucket):
    etag = assert_one_writer_wins([s3, other] * 4, bucket, "lock", IfNoneMatch="*")
    assert_one_writer_wins([s3, other] * 4, bucket, "lock", IfMatch=etag)


def test_postgres_lists_in_byte_order(s3, other, bucket):
    keys = ["B", "a", "a-b", "a/", "a/b", "a0", "a_b", "z", "\u00e9"]
    for key in reversed(keys):
        s3.put_object(Bucket=bucket, Key=key)
    assert list(listing(other, bucket)) == keys
    page = other.list_objects_v2(Bucket=bucket, Prefix="a", Delimiter="/")
    assert [item["Key"] for item in page["Contents"]] == ["a", "a-b", "a0", "a_b"]
    assert page["CommonPrefixes"] == [{"Prefix": "a/"}]


# The number of names is odd, so that each name is written through both control planes.
@pytest.mark.parametrize(("client_count", "name_count"), [(6, 3), extended(50, 5)])
def test_overwrites_never_go_back_during_a_publisher_outage_and_a_crash(
    network, alice, s3, other, client_count, name_count
):
    """Several clients share each name. Each write takes its name's next version number."""
    bucket = alice.new_bucket(access="public", batchDelay=1)
    locks = {f"name-{n}": threading.Lock() for n in range(name_count)}
    versions, served, stop = dict.fromkeys(locks, 0), {}, threading.Event()

    def content(key, version):
        return b"%06d" % version + noise(f"{key} {version}", 3000)

    def write(key, client):
        with locks[key]:
            versions[key] += 1
            put = {"Bucket": bucket, "Key": key, "Body": content(key, versions[key])}
            try:
                client.put_object(**put)
            except BotoCoreError:
                other.put_object(**put)

    def check(key, port):
        seen = served.setdefault((key, port), [0])
        newest = max(seen)
        status, headers, body = network.fetch(f"http://127.0.0.1:{port}/cdn/n/{bucket}/{key}")
        if status == 503 and "retry-after" in headers:
            return None
        assert status == 200, body
        version = int(body[:6])
        assert body == content(key, version)
        assert version >= newest, (key, port)
        seen.append(version)
        return version

    def work(n):
        try:
            while not stop.is_set():
                write(f"name-{n % name_count}", [s3, other][n % 2])
                for port in EDGES.values():
                    check(f"name-{n % name_count}", port)
        finally:
            stop.set()

    def wait_for_writes():
        goal = sum(versions.values()) + 10 * name_count
        eventually(lambda: sum(versions.values()) >= goal or stop.is_set())

    with ThreadPoolExecutor(client_count) as pool:
        try:
            with network.publisher_down():
                clients = pool.map(work, range(client_count))
                wait_for_writes()
                network.restart_control_plane(0)
                wait_for_writes()
                stop.wait(OUTAGE_SECONDS)
            wait_for_writes()
        finally:
            stop.set()
        list(clients)
    assert all(len(set(seen)) > 3 for seen in served.values())
    network.wait_until_certified(bucket)
    eventually(lambda: all(check(key, port) == versions[key] for key, port in served))
    for file in network.files(bucket):
        stored = network.fetch(f"http://127.0.0.1:4510/cdn/{file['blobId']}")[2]
        assert stored == content(file["name"], versions[file["name"]])
