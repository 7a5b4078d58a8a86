"""The path of an object from the spool to Walrus and the edges."""

import base64
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError
from support import MIB, NFC, NFD, Upload, eventually, fails, listing, noise, read, status_and_code


def test_objects_read_the_same_before_and_after_certification(network, alice, s3):
    bucket, before = alice.new_bucket(batchDelay=1), network.spooled()
    objects = {
        "small": noise(1, 5000),
        "large": noise(2, 2 * MIB),
        "empty": b"",
        "dir/": b"x" * 999,
    }

    def observe():
        for key, body in objects.items():
            assert read(s3, bucket, key) == body
            assert not body or read(s3, bucket, key, Range="bytes=100-4099") == body[100:4100]
        return s3.list_objects_v2(Bucket=bucket)["Contents"]

    with network.publisher_down():
        for key, body in objects.items():
            s3.put_object(Bucket=bucket, Key=key, Body=body)
        pending = observe()
        assert "certified" not in {file["status"] for file in network.files(bucket) if file["size"]}
    network.wait_until_certified(bucket)
    eventually(lambda: network.spooled() <= before)
    assert observe() == pending

    # A copy in the same bucket refers to the stored content, so it is certified at once.
    other = alice.new_bucket(batchDelay=1)
    for key in ["small", "large"]:
        for target in [bucket, other]:
            s3.copy_object(Bucket=target, Key=f"{key} copy", CopySource=f"{bucket}/{key}")
            assert read(s3, target, f"{key} copy") == objects[key]
        assert {file["status"] for file in network.files(bucket)} == {"certified"}
    network.wait_until_certified(other)


def test_reads_succeed_while_an_object_is_overwritten_and_certified(network, alice, s3):
    bucket = alice.new_bucket(batchDelay=1)
    versions = [noise(20 + n, 100_000) for n in range(20)]
    s3.put_object(Bucket=bucket, Key="a", Body=versions[0])

    def write():
        for n, body in enumerate(versions[1:], 1):
            s3.put_object(Bucket=bucket, Key="a", Body=body)
            if n in (10, 19):
                network.wait_until_certified(bucket)

    with ThreadPoolExecutor() as pool:
        writer, seen = pool.submit(write), []
        while not writer.done():
            seen.append(versions.index(read(s3, bucket, "a")))
        writer.result()
    assert seen == sorted(seen)
    assert read(s3, bucket, "a") == versions[-1]


def test_edges_serve_objects_under_the_access_rules_of_the_vault(network, alice, s3):
    bucket, key = alice.new_bucket(batchDelay=1), f"docs/{NFC} menu.txt"
    s3.put_object(Bucket=bucket, Key=key.replace(NFC, NFD), Body=b"first")
    assert network.rest("GET", f"/vaults/{bucket}")["access"] == "private"
    network.wait_until_certified(bucket)
    link = network.rest("POST", "/links", {"vault": bucket, "path": key}, alice.key)
    eventually(lambda: network.fetch(link["urls"]["us-west"])[2] == b"first")
    assert network.edge(bucket, key)[0] in (401, 403)

    network.rest("PATCH", f"/vaults/{bucket}", {"access": "public"})
    eventually(lambda: network.edge(bucket, key) == (200, b"first"))
    s3.put_object(Bucket=bucket, Key=key, Body=b"second")
    assert read(s3, bucket, key) == b"second"
    eventually(lambda: network.edge(bucket, key) == (200, b"second"))
    s3.delete_object(Bucket=bucket, Key=key)
    eventually(lambda: network.edge(bucket, key)[0] == 404)
    s3.delete_bucket(Bucket=bucket)


def test_files_from_other_apis_appear_until_they_are_blocked(network, alice, s3, tmp_path):
    vault = network.rest("POST", "/vaults", {"name": "My_Photos", "access": "public"}, alice.key)
    alias, body = vault["id"].replace("_", "-"), noise(3, 3000)
    (tmp_path / "cat.bin").write_bytes(body)
    network.cli("upload", tmp_path / "cat.bin", "--vault", "My_Photos", "--wait", key=alice.key)
    assert alias in [item["Name"] for item in s3.list_buckets()["Buckets"]]
    assert listing(s3, alias) == {"cat.bin": s3.head_object(Bucket=alias, Key="cat.bin")["ETag"]}
    assert read(s3, alias, "cat.bin") == body

    network.cli("block", network.files("My_Photos")[0]["blobId"], "--reason", "test", "--wait")
    with fails(403, "AccessDenied"):
        s3.get_object(Bucket=alias, Key="cat.bin")


def test_small_objects_share_a_quilt_and_deleted_ones_cost_nothing(network, alice, s3):
    locks, bucket = alice.new_bucket(), alice.new_bucket()
    paid, before = network.purchases(), network.spooled()
    s3.put_object(Bucket=locks, Key="lock", Body=noise(4, 100))
    s3.delete_object(Bucket=locks, Key="lock")
    for n in range(5):
        s3.put_object(Bucket=bucket, Key=f"small-{n}", Body=noise(10 + n, 2000))
    assert {file["blobId"] for file in network.files(bucket)} == {None}
    # The lock is the oldest object, so its batch would be due first.
    for name in [locks, bucket]:
        network.rest("PATCH", f"/vaults/{name}", {"batchDelay": 1})
    network.wait_until_certified(bucket)
    [quilt] = network.purchases().keys() - paid.keys()
    patches = {base64.urlsafe_b64decode(file["blobId"] + "==") for file in network.files(bucket)}
    assert len(patches) == 5
    assert {patch[:32] for patch in patches} == {base64.urlsafe_b64decode(quilt + "=")}
    eventually(lambda: network.spooled() <= before)


def test_acknowledged_writes_and_parts_survive_sigkill(network, alice, s3):
    bucket, first, last = alice.new_bucket(batchDelay=1), noise(5, 5 * MIB), b"the end"
    with network.publisher_down():
        upload = Upload(s3, bucket, "parts")
        upload.add(s3, 1, first)
        s3.put_object(Bucket=bucket, Key="deleted", Body=b"deleted")
        s3.delete_object(Bucket=bucket, Key="deleted")
        s3.put_object(Bucket=bucket, Key="small", Body=noise(6, 100))
        network.restart_control_plane()
        assert list(listing(s3, bucket)) == ["small"]
        upload.add(s3, 2, last)
        upload.complete(s3)
        network.restart_control_plane()
        assert read(s3, bucket, "small") == noise(6, 100)
        assert read(s3, bucket, "parts") == first + last
    network.wait_until_certified(bucket)
    assert read(s3, bucket, "parts") == first + last


def test_an_object_stays_readable_after_storing_it_has_failed(network, alice, s3):
    network.restart_control_plane(WCDN_STORING__GIVE_UP_AFTER="1s")
    bucket = alice.new_bucket(batch=False)
    with network.publisher_down():
        s3.put_object(Bucket=bucket, Key="a", Body=noise(7, 100))
        eventually(lambda: network.files(bucket)[0]["status"] == "failed")
        assert read(s3, bucket, "a") == noise(7, 100)
    s3.delete_object(Bucket=bucket, Key="a")


def test_media_rules_and_encrypted_vaults_apply(network, alice, s3, bucket):
    network.restart_control_plane(WCDN_UPLOADS__DENY='["text/html"]')
    network.rest("POST", "/vaults", {"name": "safe", "encrypted": True}, alice.key)
    encrypted = {"Bucket": "safe", "Key": "a"}
    encrypted["UploadId"] = s3.create_multipart_upload(**encrypted)["UploadId"]
    page = b"<!DOCTYPE html><html><body>A page</body></html>"
    s3.put_object(Bucket=bucket, Key="plain", Body=b"text")
    upload = Upload(s3, bucket, "parts")
    upload.add(s3, 1, page)
    for write in [
        lambda: s3.put_object(Bucket=bucket, Key="a", Body=page, ContentType="text/plain"),
        lambda: s3.put_object(Bucket=bucket, Key="a", Body=b"text", ContentType="text/html"),
        lambda: s3.copy_object(Bucket=bucket, Key="a.html", CopySource=f"{bucket}/plain"),
        lambda: upload.complete(s3),
        lambda: s3.put_object(Bucket="safe", Key="a", Body=b"not encrypted"),
        lambda: s3.copy_object(Bucket="safe", Key="a", CopySource=f"{bucket}/plain"),
        lambda: s3.upload_part_copy(**encrypted, PartNumber=1, CopySource=f"{bucket}/plain"),
    ]:
        with pytest.raises(ClientError) as caught:
            write()
        assert status_and_code(caught.value)[0] == 400, caught.value
    assert (list(listing(s3, bucket)), listing(s3, "safe")) == (["plain"], {})
    s3.delete_object(Bucket=bucket, Key="plain")
    s3.delete_bucket(Bucket=bucket)


def test_a_full_spool_returns_slow_down_until_space_is_freed(network, s3, bucket):
    eventually(lambda: not network.spooled())
    network.restart_control_plane(WCDN_UPLOADS__MAX_SPOOL="1MiB", WCDN_UPLOADS__MAX_FILE="1MiB")
    size = 600_000
    s3.put_object(Bucket=bucket, Key="a", Body=noise(8, size))
    upload = Upload(s3, bucket, "parts")
    with fails(503, "SlowDown"):
        s3.put_object(Bucket=bucket, Key="b", Body=noise(9, size))
    with fails(503, "SlowDown"):
        upload.add(s3, 1, noise(9, size))
    s3.delete_object(Bucket=bucket, Key="a")
    upload.add(s3, 1, noise(9, size))
    with fails(503, "SlowDown"):
        s3.put_object(Bucket=bucket, Key="b", Body=noise(9, size))
    s3.abort_multipart_upload(**upload.target)
    s3.put_object(Bucket=bucket, Key="b", Body=noise(9, size))
    assert list(listing(s3, bucket)) == ["b"]
