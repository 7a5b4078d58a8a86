"""Public buckets, lifecycle rules, tags and attributes, and Django's static files."""

import gzip
import http.client
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from email.utils import parsedate_to_datetime
from urllib.parse import quote, urlsplit

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from support import MIB, Upload, eventually, fails, form, listing, run


def policy(bucket, **changes):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject"}
    statement["Resource"] = f"arn:aws:s3:::{bucket}/*"
    return json.dumps({"Version": "2012-10-17", "Statement": [statement | changes]})


def access(network, bucket):
    return network.rest("GET", f"/vaults/{bucket}")["access"]


def unsigned(tenant, path, method="GET"):
    """Returns the status and headers of a browser's request, without following a redirect."""
    connection = http.client.HTTPConnection(urlsplit(tenant.endpoint).netloc, timeout=60)
    connection.request(method, path, headers={"origin": "https://app.test"})
    response = connection.getresponse()
    connection.close()
    return response.status, response.headers


def tags_of(s3, bucket, key):
    tags = s3.get_object_tagging(Bucket=bucket, Key=key)["TagSet"]
    return {tag["Key"]: tag["Value"] for tag in tags}


def tagging(tags):
    return {"TagSet": [{"Key": key, "Value": value} for key, value in tags.items()]}


def rule(prefix, **expiration):
    settings = {"Filter": {"Prefix": prefix}, "Expiration": expiration}
    return {"ID": prefix.strip("/"), "Status": "Enabled"} | settings


def set_rules(s3, bucket, *rules):
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})


def test_clients_without_credentials_read_public_objects(alice, s3, tmp_path):
    bucket = alice.new_bucket(access="public")
    config = Config(signature_version=UNSIGNED, retries={"total_max_attempts": 1})
    anonymous = boto3.client("s3", alice.region, endpoint_url=alice.endpoint, config=config)
    target = {"Bucket": bucket, "Key": "a b/ü?.txt"}
    for body in [b"", b"first", b"overwritten"]:
        etag = s3.put_object(**target, Body=body, Metadata={"owner": "alice"})["ETag"]
        got = anonymous.get_object(**target)
        assert (got["Body"].read(), got["ETag"], got["Metadata"]) == (body, etag, {})
        assert anonymous.head_object(**target)["ContentLength"] == len(body)
    part = anonymous.get_object(**target, Range="bytes=-7", IfMatch=etag)
    assert (part["Body"].read(), part["ContentRange"]) == (b"written", "bytes 4-10/11")

    # aws-cli downloads an object above 8 MiB in ranges.
    large, copy = os.urandom(9 * MIB), tmp_path / "large"
    s3.put_object(Bucket=bucket, Key="large", Body=large)
    run("aws", "s3", "cp", "--no-sign-request", f"s3://{bucket}/large", copy, env=alice.env())
    assert copy.read_bytes() == large


def test_browsers_that_read_a_public_bucket_are_redirected_to_an_edge(network, alice, s3):
    s3.create_bucket(Bucket="assets", ACL="public-read")
    s3.put_object(Bucket="assets", Key="a b/ü?.txt", Body=b"public", ACL="public-read")
    path = quote("/assets/a b/ü?.txt")
    # This is more than limits.anonymous_per_minute.
    for method in ["GET", "HEAD"] * 150:
        status, headers = unsigned(alice, f"{path}?v=2", method)
        assert (status, urlsplit(headers["location"]).path) == (307, f"/cdn/n{path}")
        assert headers["access-control-allow-origin"] == "*"
        assert headers["cross-origin-resource-policy"] == "cross-origin"
    assert network.fetch(alice.endpoint + path)[2] == b"public"
    assert b"NoSuchKey" in network.fetch(f"{alice.endpoint}/assets/missing")[2]
    status, _, body = network.fetch(f"{alice.endpoint}{path}?versionId=1")
    assert status == 403 and b"old versions need an API key" in body
    for target, method in [("/assets", "GET"), (f"{path}?tagging", "GET"), (path, "DELETE")]:
        assert unsigned(alice, target, method)[0] == 403

    s3.put_bucket_acl(Bucket="assets", ACL="private")
    assert unsigned(alice, path)[0] == unsigned(alice, "/assets/missing")[0] == 403
    eventually(lambda: network.fetch(headers["location"])[0] in (401, 403, 404))


def test_edges_serve_a_key_that_ends_in_a_slash(network, alice, s3):
    bucket = alice.new_bucket(access="public")
    key = "simple/demo/"
    page = b"<!DOCTYPE html>" + b'<a href="demo-1.0.tar.gz">demo-1.0.tar.gz</a>' * 100
    s3.put_object(Bucket=bucket, Key=key, Body=page, ContentType="text/html")
    assert network.edge(bucket, key) == (200, page)
    assert network.edge(bucket, "./simple/demo/.") == (200, page)
    assert list(listing(s3, bucket)) == [key]
    assert unsigned(alice, f"/{bucket}/{key}")[1]["location"].endswith(key)

    s3.put_object(Bucket=bucket, Key=key)
    eventually(lambda: network.edge(bucket, key)[0] == 404)
    assert list(listing(s3, bucket)) == [key]


def test_a_key_that_ends_in_a_slash_is_listed_before_the_keys_in_its_folder(s3, bucket):
    keys = ["a", "a/", "a/!", "a/.wcdn-index", "a/b/"]
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    assert list(listing(s3, bucket)) == keys
    page = s3.list_objects_v2(Bucket=bucket, Prefix="a/", Delimiter="/")
    assert [item["Key"] for item in page["Contents"]] == keys[1:4]
    assert page["CommonPrefixes"] == [{"Prefix": "a/b/"}]
    for key in keys:
        assert s3.get_object(Bucket=bucket, Key=key)["Body"].read() == key.encode()


def test_a_bucket_is_public_while_its_acl_or_its_policy_is(network, alice, s3):
    bucket = alice.new_bucket(access="key")
    s3.put_bucket_acl(Bucket=bucket, ACL="private")
    assert access(network, bucket) == "key"
    with ThreadPoolExecutor() as pool:
        acl = pool.submit(s3.put_bucket_acl, Bucket=bucket, ACL="public-read")
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
        acl.result()
    assert s3.get_bucket_policy(Bucket=bucket)["Policy"] == policy(bucket)
    _everyone, owner = s3.get_bucket_acl(Bucket=bucket)["Grants"]
    s3.put_bucket_acl(Bucket=bucket, AccessControlPolicy={"Grants": [owner]})
    assert s3.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"]["IsPublic"]
    s3.delete_bucket_policy(Bucket=bucket)
    assert access(network, bucket) == "private"

    s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
    network.rest("PATCH", f"/vaults/{bucket}", {"access": "private"})
    s3.put_bucket_acl(Bucket=bucket, ACL="private")
    with fails(404, "NoSuchBucketPolicy"):
        s3.get_bucket_policy(Bucket=bucket)
    assert access(network, bucket) == "private"


def test_access_that_cannot_be_enforced_is_rejected(network, s3, bucket):
    target = {"Bucket": bucket, "Key": "a"}
    s3.put_object(**target)
    s3.put_object_acl(**target, ACL="private")
    for request in [
        lambda: s3.put_bucket_policy(Bucket=bucket, Policy=policy(f"{bucket}/public")),
        lambda: s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket, Effect="Deny")),
        lambda: s3.put_bucket_acl(Bucket=bucket, ACL="public-read-write"),
        lambda: s3.put_object(**target, ACL="public-read"),
        lambda: s3.put_object(**target, GrantRead="id=bob"),
        lambda: s3.put_object_acl(**target, ACL="public-read"),
    ]:
        with fails(501, "NotImplemented"):
            request()
    with fails(403, "AccessDenied"):
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
    assert access(network, bucket) == "private"
    s3.put_object_acl(**target, ACL="bucket-owner-full-control")
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    s3.put_object_acl(**target, ACL="public-read")
    for request in [s3.put_object, s3.put_object_acl]:
        with fails(501, "NotImplemented"):
            request(**target, ACL="private")


def test_a_public_access_block_rejects_and_suspends_grants(network, s3, bucket):
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
    switches = ["BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"]
    block = dict.fromkeys(switches, True)
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)
    assert s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"] == block
    with fails(403, "AccessDenied"):
        s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    with fails(403, "AccessDenied"):
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
    with pytest.raises(AssertionError, match="public access block"):
        network.rest("PATCH", f"/vaults/{bucket}", {"access": "public"})
    assert access(network, bucket) == "private"
    s3.delete_public_access_block(Bucket=bucket)
    assert access(network, bucket) == "public"


def test_lifecycle_rules_expire_objects(alice, s3, bucket):
    for key in ["kept", "tmp/", "tmp/a"]:
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    weekly = rule("logs/", Days=7)
    set_rules(s3, bucket, weekly, rule("tmp/", Date="2020-01-01T00:00:00Z"))
    stored = s3.get_bucket_lifecycle_configuration(Bucket=bucket)
    assert stored["Rules"][0] == weekly
    assert stored["TransitionDefaultMinimumObjectSize"] == "all_storage_classes_128K"
    expiration = s3.put_object(Bucket=bucket, Key="logs/a", Body=b"log")["Expiration"]
    head = s3.head_object(Bucket=bucket, Key="logs/a")
    date, rule_id = expiration.split('"')[1::2]
    assert (head["Expiration"], rule_id) == (expiration, "logs")
    assert timedelta(7) < parsedate_to_datetime(date) - head["LastModified"] <= timedelta(8)
    eventually(lambda: list(listing(s3, bucket)) == ["kept", "logs/a"])

    with fails(501, "NotImplemented"):
        set_rules(s3, bucket, weekly | {"Filter": {"Tag": {"Key": "a", "Value": "b"}}})
    with fails(501, "NotImplemented"):
        set_rules(s3, alice.new_bucket(site=True), weekly)
    with fails(400, "InvalidArgument"):
        set_rules(s3, bucket, weekly, weekly)
    s3.delete_bucket_lifecycle(Bucket=bucket)
    with fails(404, "NoSuchLifecycleConfiguration"):
        s3.get_bucket_lifecycle_configuration(Bucket=bucket)


def test_every_kind_of_write_sets_tags(network, s3, bucket):
    s3.put_object(Bucket=bucket, Key="put", Body=b"tagged", Tagging="a=1")
    upload = Upload(s3, bucket, "parts", Tagging="a=2")
    upload.add(s3, 1, b"a part")
    upload.complete(s3)
    copy = {"Bucket": bucket, "CopySource": f"{bucket}/put"}
    s3.copy_object(**copy, Key="copied", MetadataDirective="REPLACE")
    s3.copy_object(**copy, Key="replaced", TaggingDirective="REPLACE", Tagging="a=3")
    xml = "<Tagging><TagSet><Tag><Key>a</Key><Value>4</Value></Tag></TagSet></Tagging>"
    post = s3.generate_presigned_post(bucket, "form", {"tagging": xml}, [{"tagging": xml}])
    assert network.fetch(post["url"], "POST", *form(post["fields"], b"posted"))[0] == 204
    s3.put_object(Bucket=bucket, Key="dir/")
    s3.put_object_tagging(Bucket=bucket, Key="dir/", Tagging=tagging({"a": "5"}))
    for key, n in {"put": 1, "copied": 1, "parts": 2, "replaced": 3, "form": 4, "dir/": 5}.items():
        assert tags_of(s3, bucket, key) == {"a": str(n)}, key
    s3.put_object(Bucket=bucket, Key="put", Body=b"tagged")
    assert tags_of(s3, bucket, "put") == {}


def test_an_overwrite_keeps_the_tags_of_other_apis(network, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"first")
    s3.put_object_tagging(Bucket=bucket, Key="a", Tagging=tagging({"from": "s3"}))
    network.rest("PATCH", f"/files/{network.files(bucket)[0]['id']}", {"tags": ["from=s3", "a=b"]})
    s3.put_object(Bucket=bucket, Key="a", Body=b"second")
    assert tags_of(s3, bucket, "a") == {"a": "b"}


def test_a_revoked_policy_does_not_return(network, s3, bucket):
    grant = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject"}
    statement = grant | {"Resource": f"arn:aws:s3:::{bucket}/*"}
    private = network.rest("GET", f"/vaults/{bucket}")["access"]
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": [statement]}))
    for access in [private, "public"]:
        network.rest("PATCH", f"/vaults/{bucket}", {"access": access})
    s3.put_bucket_acl(Bucket=bucket, ACL="private")
    assert network.rest("GET", f"/vaults/{bucket}")["access"] == private


def test_object_tags_are_file_tags(network, s3, bucket):
    target, tags = {"Bucket": bucket, "Key": "a"}, {"k" * 128: "v" * 256, "a=b": "c=d "}
    s3.put_object(**target, Body=b"with long tags")
    s3.put_object_tagging(**target, Tagging=tagging(tags))
    for invalid in [{"k" * 129: ""}, {"k": "v" * 257}, {str(n): "" for n in range(11)}]:
        with fails(400, "InvalidTag"):
            s3.put_object_tagging(**target, Tagging=tagging(invalid))
    [file] = network.files(bucket)
    network.rest("PATCH", f"/files/{file['id']}", {"tags": [*file["tags"], "plain"]})
    assert tags_of(s3, bucket, "a") == tags
    assert s3.get_object(**target)["TagCount"] == 2
    s3.delete_object_tagging(**target)
    assert network.files(bucket)[0]["tags"] == ["plain"]


def test_attributes_list_the_parts_in_pages(s3, bucket):
    upload = Upload(s3, bucket, "a")
    upload.add(s3, 1, bytes(5 * MIB))
    upload.add(s3, 2, b"end")
    etag = upload.complete(s3)["ETag"].strip('"')
    query = {"ObjectAttributes": ["ETag", "ObjectSize", "ObjectParts"], "MaxParts": 1}
    for marker, size in enumerate([5 * MIB, 3]):
        result = s3.get_object_attributes(Bucket=bucket, Key="a", PartNumberMarker=marker, **query)
        assert (result["ETag"], result["ObjectSize"]) == (etag, 5 * MIB + 3)
        page = result["ObjectParts"]
        assert (page["TotalPartsCount"], page["IsTruncated"]) == (2, marker == 0)
        assert [(p["PartNumber"], p["Size"]) for p in page["Parts"]] == [(marker + 1, size)]


def test_edges_serve_gzipped_django_static_files_at_once(network, alice, s3, tmp_path):
    s3.create_bucket(Bucket="django", ACL="public-read")
    css = b"body { color: teal }\n"
    (tmp_path / "static").mkdir()
    (tmp_path / "static/site.css").write_bytes(css)
    options = {"bucket_name": "django", "gzip": True, "default_acl": "public-read"}
    options |= {"endpoint_url": alice.endpoint, "addressing_style": "path"}
    storage = {"BACKEND": "storages.backends.s3.S3Storage", "OPTIONS": options}
    settings = {
        "INSTALLED_APPS": ["django.contrib.staticfiles"],
        "STATIC_URL": "http://127.0.0.1:4510/cdn/n/django/",
        "STATICFILES_DIRS": [str(tmp_path / "static")],
        "STORAGES": {"staticfiles": storage},
        "TIME_ZONE": "UTC",
    }
    lines = [f"{name} = {value!r}\n" for name, value in settings.items()]
    (tmp_path / "settings.py").write_text("".join(lines))
    command = ["-m", "django", "collectstatic", "--no-input", "--settings", "settings"]
    run(sys.executable, *command, env=alice.env(), cwd=tmp_path)

    page = tmp_path / "page.html"
    page.write_text(
        f'<!doctype html><link rel="stylesheet" href="{settings["STATIC_URL"]}site.css"><body>'
        "<script>document.title = getComputedStyle(document.body).color</script>"
    )
    flags = ["--headless", "--disable-gpu", "--disable-background-networking", "--dump-dom"]
    flags += ["--no-sandbox"] if os.geteuid() == 0 else []
    dom = run("chromium-headless-shell", *flags, page.as_uri())
    assert "<title>rgb(0, 128, 128)</title>" in dom

    for base in [settings["STATIC_URL"], f"{alice.endpoint}/django/"]:
        status, headers, body = network.fetch(
            f"{base}site.css", headers={"accept-encoding": "gzip"}
        )
        assert (status, headers["content-encoding"]) == (200, "gzip")
        assert (headers.get_content_type(), gzip.decompress(body)) == ("text/css", css)
