"""boto3 and aws-cli. They sign the payload over HTTP, and send chunks with a trailer over TLS."""

import hashlib
import sys

import pytest
from network import Network
from support import (
    MIB,
    NFD,
    Upload,
    extended,
    fails,
    form,
    listing,
    noise,
    read,
    read_tree,
    run,
    write_tree,
)


@pytest.fixture(scope="module", params=["http", "tls"])
def network(request):
    with Network() as network:
        if request.param == "tls":
            network.enable_tls()
        yield network


# aws-cli starts slowly, so its two tests use one transport each in `make test`.
@pytest.mark.parametrize("network", ["http", extended("tls")], indirect=True)
def test_aws_cli_syncs_up_down_and_with_delete(alice, s3, tmp_path):
    def aws(*arguments):
        return run(sys.executable, "-m", "awscli", "s3", *arguments, env=alice.env())

    source, copy = tmp_path / "source", tmp_path / "copy"
    files = write_tree(source, 8 * MIB + 1)
    aws("mb", "s3://synced")
    aws("sync", source, "s3://synced")
    etags = listing(s3, "synced")
    assert etags.keys() == files.keys()
    assert etags["large.bin"].endswith('-2"')
    aws("sync", "s3://synced", copy)
    assert read_tree(copy) == files

    # The download has the objects' own times, so only real differences are transferred.
    (copy / "a+b.txt").unlink()
    (copy / "empty").write_text("no longer empty")
    changes = aws("sync", "--delete", "--no-progress", copy, "s3://synced").splitlines()
    assert sorted(line.split(":")[0] for line in changes) == ["delete", "upload"], changes
    aws("sync", "--delete", "s3://synced", source)
    assert read_tree(source) == read_tree(copy)

    # A copy of this size uses UploadPartCopy.
    aws("cp", "s3://synced/large.bin", "s3://synced/copy.bin")
    assert read(s3, "synced", "copy.bin") == files["large.bin"]
    url = aws("presign", f"s3://synced/{NFD}/{NFD}.txt").strip()
    assert alice.network.fetch(url)[2] == files[f"{NFD}/{NFD}.txt"]
    aws("rb", "--force", "s3://synced")
    with fails(404):
        s3.head_bucket(Bucket="synced")


@pytest.mark.parametrize("network", [extended("http"), "tls"], indirect=True)
def test_aws_cli_syncs_an_encrypted_bucket(network, alice, s3, tmp_path):
    def sync(source, target):
        run(sys.executable, "-m", "awscli", "s3", "sync", source, target, env=alice.env())

    bucket, default = alice.new_bucket(batch=True, batchDelay=1), {"SSEAlgorithm": "AES256"}
    rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": default}]}
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration=rules)
    [rule] = s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]
    assert rule["ApplyServerSideEncryptionByDefault"] == default

    files = write_tree(tmp_path / "secret", 8 * MIB + 1)
    sync(tmp_path / "secret", f"s3://{bucket}")
    network.wait_until_certified(bucket)
    sync(f"s3://{bucket}", tmp_path / "copy")
    assert read_tree(tmp_path / "copy") == files
    stored = [path.read_bytes() for path in (network.home / "walrus").iterdir() if path.is_file()]
    # The files are inside quilts.
    assert any(b"age-encryption.org/v1" in blob for blob in stored)
    assert not any(files["large.bin"][:32] in blob for blob in stored)

    for key in ["a+b.txt", "large.bin"]:
        got = s3.get_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED")
        assert (got["ServerSideEncryption"], got["Body"].read()) == ("AES256", files[key])
    objects = {item["Key"]: item for item in s3.list_objects_v2(Bucket=bucket)["Contents"]}
    assert all(objects[key]["Size"] == len(body) for key, body in files.items())
    assert objects["a+b.txt"]["ETag"] == f'"{hashlib.md5(files["a+b.txt"]).hexdigest()}"'

    upload = Upload(s3, bucket, "excerpt")
    source = {"CopySource": f"{bucket}/large.bin", "CopySourceRange": "bytes=65000-139999"}
    part = s3.upload_part_copy(**upload.target, PartNumber=1, **source)
    upload.etags[1] = part["CopyPartResult"]["ETag"]
    upload.complete(s3)
    assert read(s3, bucket, "excerpt") == files["large.bin"][65_000:140_000]


def test_objects_keep_their_headers_metadata_and_checksums(s3, bucket):
    body, target = noise(1, 70_000), {"Bucket": bucket, "Key": "a b+c"}
    attributes = {
        "ContentType": "application/x-test",
        "ContentEncoding": "gzip",
        "CacheControl": "max-age=5",
        "Metadata": {"color": "blue"},
    }
    for algorithm in ["CRC32", "SHA1", "SHA256"]:
        put = s3.put_object(**target, Body=body, ChecksumAlgorithm=algorithm, **attributes)
        got = s3.get_object(**target, ChecksumMode="ENABLED")
        assert got["Body"].read() == body
        assert got[f"Checksum{algorithm}"] == put[f"Checksum{algorithm}"]
        assert got["ETag"] == put["ETag"] == f'"{hashlib.md5(body).hexdigest()}"'
        assert {name: got[name] for name in attributes} == attributes
    assert read(s3, bucket, "a b+c", Range="bytes=-10") == body[-10:]
    with fails(416, "InvalidRange"):
        s3.get_object(**target, Range="bytes=70000-")
    with fails(304):
        s3.get_object(**target, IfNoneMatch=put["ETag"])

    s3.copy_object(Bucket=bucket, Key="copy", CopySource=target)
    s3.copy_object(**target, CopySource=target, MetadataDirective="REPLACE", Metadata={"n": "2"})
    assert s3.head_object(Bucket=bucket, Key="copy")["Metadata"] == {"color": "blue"}
    copy = s3.copy_object(Bucket=bucket, Key="copy", CopySource=target, ChecksumAlgorithm="SHA256")
    checked = s3.get_object(Bucket=bucket, Key="copy", ChecksumMode="ENABLED")
    assert checked["ChecksumSHA256"] == copy["CopyObjectResult"]["ChecksumSHA256"]
    assert checked["Body"].read() == body
    assert s3.head_object(**target)["Metadata"] == {"n": "2"}
    s3.delete_object(**target)
    assert read(s3, bucket, "copy") == body
    with fails(404, "NoSuchKey"):
        s3.get_object(**target)


def test_multipart_accepts_replaced_unordered_and_unused_parts(s3, bucket):
    first, last = noise(2, 5 * MIB), b"the end"
    upload = Upload(s3, bucket, "parts", Metadata={"color": "red"})
    for number, body in [(7, b"replaced"), (7, last), (9, b"unused"), (2, first)]:
        upload.add(s3, number, body)
    assert [part["PartNumber"] for part in s3.list_parts(**upload.target)["Parts"]] == [2, 7, 9]
    with fails(400, "EntityTooSmall"):
        upload.complete(s3, [7, 9])
    with fails(400, "InvalidPartOrder"):
        upload.complete(s3, [7, 2])
    assert listing(s3, bucket) == {}

    digests = hashlib.md5(first).digest() + hashlib.md5(last).digest()
    for _ in range(2):
        assert upload.complete(s3, [2, 7])["ETag"] == f'"{hashlib.md5(digests).hexdigest()}-2"'
    got = s3.get_object(Bucket=bucket, Key="parts")
    assert (got["Body"].read(), got["Metadata"]) == (first + last, {"color": "red"})
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_presigned_get_put_and_post(network, s3, bucket):
    target = {"Bucket": bucket, "Key": "a b+c.txt"}
    assert network.fetch(s3.generate_presigned_url("put_object", target), "PUT", b"put")[0] == 200
    download = target | {"ResponseContentDisposition": "attachment"}
    url = s3.generate_presigned_url("get_object", download)
    status, headers, body = network.fetch(url)
    assert (status, headers["content-disposition"], body) == (200, "attachment", b"put")
    for altered in [url.replace("attachment", "inline"), url.split("?")[0]]:
        assert network.fetch(altered)[0] == 403
    assert network.fetch(s3.generate_presigned_url("get_object", target), "DELETE")[0] == 403

    limit = [["content-length-range", 1, 10]]
    post = s3.generate_presigned_post(bucket, "forms/${filename}", Conditions=limit)
    for fields, content, expected in [
        ({}, b"posted", 204),
        ({}, b"more than ten bytes", 400),
        ({"key": "elsewhere"}, b"other", 403),
    ]:
        status, _, body = network.fetch(
            post["url"], "POST", *form(post["fields"] | fields, content)
        )
        assert status == expected, body
    assert list(listing(s3, bucket)) == ["a b+c.txt", "forms/photo.txt"]
    assert read(s3, bucket, "forms/photo.txt") == b"posted"


def test_virtual_host_style(network, alice):
    s3, target = alice.client(style="virtual"), {"Bucket": "virtual", "Key": "dir/a b"}
    s3.create_bucket(Bucket="virtual")
    s3.put_object(**target, Body=b"by host")
    assert list(listing(s3, "virtual")) == ["dir/a b"]
    assert read(alice.s3, "virtual", "dir/a b") == b"by host"
    url = s3.generate_presigned_url("get_object", target)
    assert "://virtual.s3.test:" in url
    assert network.fetch(url)[2] == b"by host"


def test_bucket_cors_answers_unsigned_preflights(network, alice, s3, bucket):
    def preflight(origin):
        headers = {"origin": origin, "access-control-request-method": "PUT"}
        status, headers, _ = network.fetch(f"{alice.endpoint}/{bucket}/a", "OPTIONS", None, headers)
        return status, headers["access-control-allow-origin"]

    rules = [{"AllowedOrigins": ["https://*.example"], "AllowedMethods": ["PUT"]}]
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": rules})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == rules
    assert preflight("https://app.example") == (200, "https://app.example")
    assert preflight("https://app.invalid") == (403, None)
    s3.delete_bucket_cors(Bucket=bucket)
    assert preflight("https://app.example") == (403, None)
