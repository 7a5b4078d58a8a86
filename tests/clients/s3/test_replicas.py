"""Two control planes that share PostgreSQL and a spool directory."""

import pytest
from network import Network
from support import MIB, Upload, assert_one_writer_wins, eventually, fails, listing, noise, read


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
