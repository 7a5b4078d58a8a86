"""Bad input, unsupported operations, conditional writes and listings."""

import base64
import hashlib
import zlib

import pytest
from raw import SIGNED_CHUNKS, UNSIGNED_CHUNKS, Request, sha256
from support import NFC, NFD, Upload, assert_one_writer_wins, eventually, fails, form, listing, read


def b64(data):
    return base64.b64encode(data).decode()


@pytest.fixture
def path(network, s3, bucket):
    """Creates an object, and checks after the test that nothing was changed or stored."""
    etag = s3.put_object(Bucket=bucket, Key="kept", Body=bucket.encode())["ETag"]
    vault, spooled = network.rest("GET", f"/vaults/{bucket}"), network.spooled()
    yield f"/{bucket}/kept"
    assert listing(s3, bucket) == {"kept": etag}
    assert read(s3, bucket, "kept") == bucket.encode()
    assert network.rest("GET", f"/vaults/{bucket}") == vault
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)
    eventually(lambda: network.spooled() <= spooled)


def test_wrong_signatures_are_rejected(network, alice, s3, bucket, path):
    put = Request(alice, "PUT", path, b"new", {"x-amz-meta-a": "1"})
    authorization = put.headers["Authorization"]
    for headers, expected in [
        ({"Authorization": authorization[:-64] + "0" * 64}, (403, "SignatureDoesNotMatch")),
        ({"x-amz-meta-a": "2"}, (403, "SignatureDoesNotMatch")),
        ({"x-amz-meta-unsigned": "1"}, (403, "AccessDenied")),
        ({"Authorization": authorization.replace(alice.id, "0" * 10)}, (403, "InvalidAccessKeyId")),
        ({"Authorization": "AWS4-HMAC-SHA256 x"}, (400, "AuthorizationHeaderMalformed")),
    ]:
        assert put.send(headers=headers) == expected, headers
    assert network.fetch(alice.endpoint + path, "PUT", b"anonymous")[0] == 403

    post = s3.generate_presigned_post(bucket, "new")
    del post["fields"]["x-amz-signature"]
    assert network.fetch(post["url"], "POST", *form(post["fields"] | {"key": "a"}, b""))[0] == 400

    # An unsigned header must not turn a presigned upload into a copy.
    target = {"Bucket": bucket, "Key": "new"}
    url = s3.generate_presigned_url("put_object", target)
    assert network.fetch(url, "PUT", b"", {"x-amz-copy-source": path})[0] == 403
    url = s3.generate_presigned_url("put_object", target, ExpiresIn=8 * 86400)
    assert network.fetch(url, "PUT", b"new")[0] in (400, 403)
    url = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "kept"}, ExpiresIn=1)
    eventually(lambda: network.fetch(url)[0] == 403)


def test_wrong_checksums_and_lengths_are_rejected(alice, path):
    sizes = {"crc32": 4, "crc32c": 4, "crc64nvme": 8, "sha1": 20, "sha256": 32}
    wrong = {f"x-amz-checksum-{name}": size for name, size in sizes.items()} | {"content-md5": 16}
    for name, size in wrong.items():
        put = Request(alice, "PUT", path, b"new", {name: b64(bytes(size))})
        assert put.send() == (400, "BadDigest"), name
    put = Request(alice, "PUT", path, b"new", {"content-md5": "short"})
    assert put.send() == (400, "InvalidDigest")
    put = Request(alice, "PUT", path, b"new", payload_hash=sha256(b"old"))
    assert put.send() == (400, "XAmzContentSHA256Mismatch")
    put = Request(alice, "PUT", path, b"half", {"content-length": "8"}, "UNSIGNED-PAYLOAD")
    assert put.send(hang_up=True) == (400, "IncompleteBody")
    put = Request(alice, "PUT", path, b"new", {"x-amz-meta-large": "x" * 9000})
    assert put.send() == (400, "MetadataTooLarge")


def test_damaged_chunks_are_rejected(alice, s3, path):
    data, other = b"a" * 8192 + b"the end", alice.new_bucket()
    headers = {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": str(len(data))}
    put = Request(alice, "PUT", path, b"", headers, SIGNED_CHUNKS)
    body = put.signed_chunks(data[:8192], data[8192:])
    assert put.send(body[:5000]) == (400, "IncompleteBody")
    assert put.send(body[: body.rindex(b"0;chunk")]) == (400, "IncompleteBody")
    assert put.send(body.replace(b"the end", b"altered")) == (403, "SignatureDoesNotMatch")
    assert put.send(put.signed_chunks(data[:8192])) == (400, "IncompleteBody")

    trailer = headers | {"x-amz-trailer": "x-amz-checksum-crc32"}
    put = Request(alice, "PUT", path, b"", trailer, UNSIGNED_CHUNKS)
    chunks = f"{len(data):x}\r\n".encode() + data + b"\r\n0\r\n"
    assert put.send(chunks + b"x-amz-checksum-crc32:AAAAAA==\r\n\r\n") == (400, "BadDigest")
    assert put.send(chunks + b"\r\n") == (400, "MalformedTrailerError")

    # The same requests succeed when they are intact.
    put = Request(alice, "PUT", f"/{other}/a", b"", headers, SIGNED_CHUNKS)
    assert put.send(put.signed_chunks(data[:8192], data[8192:])) == (200, None)
    put = Request(alice, "PUT", f"/{other}/b", b"", trailer, UNSIGNED_CHUNKS)
    crc = b64(zlib.crc32(data).to_bytes(4))
    assert put.send(chunks + f"x-amz-checksum-crc32:{crc}\r\n\r\n".encode()) == (200, None)
    for key in "ab":
        assert read(s3, other, key) == data
        s3.delete_object(Bucket=other, Key=key)


def test_malformed_and_oversized_xml_is_rejected(alice, bucket, path):
    def delete(xml):
        md5 = {"content-md5": b64(hashlib.md5(xml.encode()).digest())}
        return Request(alice, "POST", f"/{bucket}?delete", xml.encode(), md5).send()

    kept = "<Object><Key>kept</Key></Object>"
    for xml in [
        f"<Delete>{kept}",
        f"<Delete>{kept * 1001}</Delete>",
        f"<Delete>{kept}{'<a>' * 20_000}{'</a>' * 20_000}</Delete>",
        '<!DOCTYPE d [<!ENTITY k "kept">]><Delete><Object><Key>&k;</Key></Object></Delete>',
    ]:
        assert delete(xml) == (400, "MalformedXML"), xml[:80]
    # The declared length is rejected before the body is sent.
    headers = {"content-length": str(1 << 30), "content-md5": b64(bytes(16))}
    oversized = Request(alice, "POST", f"/{bucket}?delete", b"", headers, "UNSIGNED-PAYLOAD")
    assert oversized.send() == (400, "MaxMessageLengthExceeded")


def test_keys_and_bucket_names_that_cannot_be_stored_are_rejected(alice, s3, bucket, path):
    keys = dict.fromkeys(["a//b", "/a", "a/./b", "a/../kept", "a%01b"], "InvalidArgument")
    keys |= dict.fromkeys(["a/" * 512 + "b", "a" * 256], "KeyTooLongError")
    for key, code in keys.items():
        assert Request(alice, "PUT", f"/{bucket}/{key}", b"new").send() == (400, code), key
        assert Request(alice, "GET", f"/{bucket}/{key}").send() == (404, "NoSuchKey"), key
    assert Request(alice, "PUT", f"/{bucket}/%FF", b"new").send()[0] == 400
    assert Request(alice, "PUT", f"/{bucket}/" + "a/" * 510, b"x" * 1025).send()[0] == 400
    for name in ["ab", "Upper", "under_score", "a..b", "192.0.2.1", "a" * 64]:
        assert Request(alice, "PUT", f"/{name}").send() == (400, "InvalidBucketName"), name
    with fails(409, "BucketNotEmpty"):
        s3.delete_bucket(Bucket=bucket)


def test_unsupported_operations_return_501(alice, bucket, path):
    of_buckets = ["tagging", "website", "replication"]
    requests = [(m, f"/{bucket}?{name}", {}) for m in ["PUT", "DELETE"] for name in of_buckets]
    requests += [("PUT", f"/{bucket}?{name}", {}) for name in ["versioning", "object-lock"]]
    requests += [("PUT", f"{path}?{name}", {}) for name in ["retention", "legal-hold"]]
    requests += [
        ("GET", f"/{bucket}?website", {}),
        ("DELETE", f"{path}?acl", {}),
        ("POST", f"{path}?restore", {}),
        ("PUT", path, {"x-amz-server-side-encryption": "aws:kms"}),
        ("PUT", path, {"x-amz-server-side-encryption-customer-algorithm": "AES256"}),
        ("PUT", path, {"x-amz-object-lock-mode": "COMPLIANCE"}),
        ("POST", f"{path}?uploads", {"x-amz-server-side-encryption": "aws:kms"}),
    ]
    for method, target, headers in requests:
        response = Request(alice, method, target, b"<a/>" * (method == "PUT"), headers).send()
        assert response == (501, "NotImplemented"), (method, target, headers)


def test_conditional_writes_have_one_winner(s3, bucket):
    stale = assert_one_writer_wins([s3] * 8, bucket, "lock", IfNoneMatch="*")
    etag = assert_one_writer_wins([s3] * 8, bucket, "lock", IfMatch=stale)
    target, upload = {"Bucket": bucket, "Key": "lock"}, Upload(s3, bucket, "lock")
    upload.add(s3, 1, b"a part")
    for write in [
        lambda: s3.put_object(**target, Body=read(s3, bucket, "lock"), IfNoneMatch="*"),
        lambda: upload.complete(s3, IfNoneMatch="*"),
        lambda: s3.delete_object(**target, IfMatch=stale),
    ]:
        with fails(412, "PreconditionFailed"):
            write()
    s3.delete_object(**target, IfMatch=etag)
    with fails(404, "NoSuchKey"):
        s3.put_object(**target, IfMatch=etag)
    upload.complete(s3, IfNoneMatch="*")
    assert read(s3, bucket, "lock") == b"a part"


def test_listings_match_a_model_at_every_page_size(s3, bucket):
    keys = ["a", "a b", "a%2Fb", "a+b", "a/", "a/b", "a/b/c", "a/c--d", "a0", "b--c--d", "b--e"]
    keys += [f"{NFD}/x", "cafz", "d/", "x&<y>", "\uff5e", "\U0001f600"]
    for key in reversed(keys):
        s3.put_object(Bucket=bucket, Key=key)

    def expected(prefix, delimiter):
        entries = set()
        for key in keys:
            if key.startswith(prefix):
                end = key.find(delimiter, len(prefix)) if delimiter else -1
                entries.add(("key", key) if end < 0 else ("prefix", key[: end + len(delimiter)]))
        return sorted(entries, key=lambda entry: entry[1])

    for operation in ["list_objects", "list_objects_v2", "list_object_versions"]:
        for prefix, delimiter in [("", ""), ("", "/"), ("a/", "/"), ("a", "b"), ("", "--")]:
            for size in [1, 4, 1000]:
                listed, query = [], {"Prefix": prefix, "Delimiter": delimiter, "MaxKeys": size}
                for page in s3.get_paginator(operation).paginate(Bucket=bucket, **query):
                    objects = page.get("Contents", page.get("Versions", []))
                    entries = [("key", item["Key"]) for item in objects]
                    entries += [("prefix", p["Prefix"]) for p in page.get("CommonPrefixes", [])]
                    assert 0 < len(entries) <= size
                    listed += sorted(entries, key=lambda entry: entry[1])
                assert listed == expected(prefix, delimiter), (operation, query)

    page = s3.list_objects_v2(Bucket=bucket, MaxKeys=0)
    assert (page["KeyCount"], page["IsTruncated"]) == (0, False)
    page = s3.list_objects_v2(Bucket=bucket, StartAfter="a/b", MaxKeys=1)
    assert page["Contents"][0]["Key"] == "a/b/c"

    # Both Unicode forms name one object, which is listed as it was last written.
    s3.put_object(Bucket=bucket, Key=f"{NFC}/x", Body=b"composed")
    assert read(s3, bucket, f"{NFD}/x") == b"composed"
    assert [key for key in listing(s3, bucket) if key.endswith("/x")] == [f"{NFC}/x"]
    versions = s3.list_object_versions(Bucket=bucket)["Versions"]
    objects = [{"Key": item["Key"], "VersionId": item["VersionId"]} for item in versions]
    assert len(s3.delete_objects(Bucket=bucket, Delete={"Objects": objects})["Deleted"]) == len(
        keys
    )
    s3.delete_bucket(Bucket=bucket)
