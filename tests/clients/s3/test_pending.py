"""Edges serve acknowledged uploads before Walrus certifies them."""

import gzip
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from network import EDGES, Tenant
from support import MIB, eventually, form, noise


@pytest.fixture
def public(alice):
    return alice.new_bucket(access="public")


def urls(bucket, key):
    return [f"http://127.0.0.1:{port}/cdn/n/{bucket}/{key}" for port in EDGES.values()]


def test_large_file_is_served_in_ranges_and_its_etag_stays_valid(network, alice, public):
    body = random.Random(1).randbytes(20 * MIB + 1)
    with network.publisher_down():
        alice.s3.put_object(Bucket=public, Key="large", Body=body)
        for url in urls(public, "large"):
            status, _, part = network.fetch(url, headers={"range": f"bytes={MIB - 1}-{MIB}"})
            assert (status, part) == (206, body[MIB - 1 : MIB + 1])
            status, headers, whole = network.fetch(url)
            assert (status, whole == body) == (200, True)
    network.wait_until_certified(public)
    # A file that is not batched has its blob ID from the start.
    assert network.files(public)[0]["blobId"] in headers["etag"]


def test_pending_etag_of_a_batched_file_stays_valid(network, alice):
    bucket = alice.new_bucket(access="public", batchDelay=1)
    url = urls(bucket, "a")[0]
    with network.publisher_down():
        for key in ["a", "b"]:
            alice.s3.put_object(Bucket=bucket, Key=key, Body=f"batched {key}".encode())
        _, headers, body = network.fetch(url)
        assert body == b"batched a"
    network.wait_until_certified(bucket)
    assert network.fetch(url, "HEAD")[1]["etag"] == headers["etag"]
    assert network.fetch(url, headers={"if-none-match": headers["etag"]})[0] == 304


def test_private_file_is_not_served(network, alice):
    bucket = alice.new_bucket()
    alice.s3.put_object(Bucket=bucket, Key="secret", Body=b"secret")
    assert network.edge(bucket, "secret")[0] in (401, 403)


def test_cli_upload_is_served_with_its_headers(network, alice, public, tmp_path):
    file = tmp_path / "a.txt"
    file.write_text("hallo")
    with network.publisher_down():
        options = ["--vault", public, "--header", "Content-Language: de"]
        options += ["--header", "Cross-Origin-Resource-Policy: same-site"]
        network.cli("upload", file, *options, key=alice.key)
        for url in urls(public, "a.txt"):
            status, headers, body = network.fetch(url)
            assert (status, headers["content-language"], body) == (200, "de", b"hallo")
            assert headers.get_all("cross-origin-resource-policy") == ["same-site"]


def test_cli_downloads_the_uploaded_bytes_of_an_encoded_file(network, alice, bucket, tmp_path):
    body = gzip.compress(b"encoded")
    alice.s3.put_object(Bucket=bucket, Key="a.txt", Body=body, ContentEncoding="gzip")
    network.cli("download", f"{bucket}/a.txt", "-o", tmp_path, key=alice.key)
    assert (tmp_path / "a.txt").read_bytes() == body


def test_empty_object_is_certified_without_a_publisher(network, alice, public):
    with network.publisher_down():
        alice.s3.put_object(Bucket=public, Key="empty", Body=b"")
        network.wait_until_certified(public)
        assert network.edge(public, "empty") == (200, b"")


def test_a_slow_transfer_keeps_the_batch_of_its_folder_open(network, alice, public):
    def upload(remaining, pause):
        fields = {"vault": public, "remainingFiles": str(remaining)}
        body, headers = form(fields, noise(remaining, 100_000))
        body = body.replace(b"photo.txt", b"%d.bin" % remaining)

        def slowly():
            yield body[:50_000]
            time.sleep(pause)
            yield body[50_000:]

        url, headers = "http://127.0.0.1:4500/api/v1/files", headers | {"x-api-key": alice.key}
        assert network.fetch(url, "POST", slowly(), headers)[0] == 201

    upload(1, 0)
    upload(0, 6)
    network.wait_until_certified(public)
    # A patch ID starts with its quilt's ID.
    first, second = (file["blobId"][:42] for file in network.files(public))
    assert first == second


def test_readers_never_go_back_to_an_older_version(network, alice, public):
    last = 30

    def write(version):
        alice.s3.put_object(Bucket=public, Key="counter", Body=b"%04d" % version * 500)

    def read(url):
        seen = [0]

        def has_last_version():
            status, _, body = network.fetch(url)
            assert (status, body) == (200, body[:4] * 500)
            seen.append(int(body[:4]))
            return seen[-1] == last

        eventually(has_last_version)
        assert seen == sorted(seen)

    write(0)
    with ThreadPoolExecutor(9) as pool:
        readers = pool.map(read, urls(public, "counter") * 3)
        for version in range(1, last + 1):
            write(version)
        list(readers)


def test_file_is_served_after_a_control_plane_crash(network, alice, public):
    alice.s3.put_object(Bucket=public, Key="a", Body=b"survives")
    network.restart_control_plane()
    eventually(lambda: network.edge(public, "a") == (200, b"survives"))


def test_operator_can_turn_pending_files_off(network, alice, public):
    alice.s3.put_object(Bucket=public, Key="cached", Body=b"cached")
    assert network.edge(public, "cached")[0] == 200
    network.restart_control_plane(WCDN_UPLOADS__SERVE_PENDING="false")
    eventually(lambda: network.edge(public, "cached")[0] == 404)
    alice.s3.put_object(Bucket=public, Key="a", Body=b"not yet")
    eventually(lambda: network.edge(public, "a")[0] != 503)
    assert network.edge(public, "a")[0] == 404


def test_object_above_the_whole_budget_is_accepted_with_a_warning(network):
    tenant = Tenant(network, "frugal")
    s3, target = tenant.s3, {"Bucket": tenant.new_bucket(), "Key": "large"}
    network.cli("owners", "limit", "frugal", "--budget", "0.0001")
    put = s3.put_object(**target, Body=b"a" * MIB)
    target["UploadId"] = s3.create_multipart_upload(**target)["UploadId"]
    part = s3.upload_part(**target, PartNumber=1, Body=b"b" * MIB)
    parts = [{"PartNumber": 1, "ETag": part["ETag"]}]
    completed = s3.complete_multipart_upload(**target, MultipartUpload={"Parts": parts})
    for response in [put, completed]:
        assert "storage budget" in response["ResponseMetadata"]["HTTPHeaders"]["x-wcdn-warning"]
