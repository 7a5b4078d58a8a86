"""Tenant isolation, scopes, quotas, rotation, revocation and the audit log."""

import json

import pytest
from botocore.exceptions import ClientError
from network import Tenant
from support import Upload, fails, form, listing, noise, read, status_and_code

CORS = {"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]}


def reads():
    """Returns the parameters, except the bucket, of every supported operation that reads."""
    key = {"Key": "secret"}
    return {
        "head_bucket": {},
        "get_bucket_location": {},
        "get_bucket_versioning": {},
        "get_bucket_cors": {},
        "list_objects": {},
        "list_objects_v2": {},
        "list_object_versions": {},
        "get_object": key,
        "head_object": key,
        "get_object_acl": key,
        "get_object_tagging": key,
        "get_object_attributes": key | {"ObjectAttributes": ["ETag"]},
        "get_bucket_acl": {},
        "get_bucket_policy_status": {},
    }


def writes(upload, source):
    """Returns the same for the operations that need the scope `files:write`."""
    key, part = {"Key": "secret"}, {"Key": "draft", "UploadId": upload.target["UploadId"]}
    parts = {"Parts": [{"PartNumber": 1, "ETag": upload.etags[1]}]}
    return {
        "put_bucket_cors": {"CORSConfiguration": CORS},
        "delete_bucket_cors": {},
        "put_bucket_acl": {"ACL": "public-read"},
        "put_bucket_policy": {"Policy": "{}"},
        "delete_bucket_policy": {},
        "put_public_access_block": {"PublicAccessBlockConfiguration": {}},
        "delete_public_access_block": {},
        "put_bucket_lifecycle_configuration": {"LifecycleConfiguration": {"Rules": []}},
        "delete_bucket_lifecycle": {},
        "put_object_acl": key | {"ACL": "private"},
        "put_object_tagging": key | {"Tagging": {"TagSet": []}},
        "delete_object_tagging": key,
        "put_object": key | {"Body": b"overwritten"},
        "copy_object": {"Key": "copy", "CopySource": source},
        "create_multipart_upload": key,
        "upload_part": part | {"PartNumber": 1, "Body": b"overwritten"},
        "upload_part_copy": part | {"PartNumber": 1, "CopySource": source},
        "complete_multipart_upload": part | {"MultipartUpload": parts},
        "abort_multipart_upload": part,
        "delete_object": key,
        "delete_objects": {"Delete": {"Objects": [key]}},
        "delete_bucket": {},
    }


def outcomes(s3, bucket, operations):
    """Returns the HTTP status of each operation."""

    def status(name):
        try:
            response = getattr(s3, name)(Bucket=bucket, **operations[name])
        except ClientError as error:
            return status_and_code(error)[0]
        return response["ResponseMetadata"]["HTTPStatusCode"]

    return {name: status(name) for name in operations}


@pytest.fixture
def upload(s3, bucket):
    """Fills Alice's bucket, and checks after the test that it has not changed."""
    s3.put_object(Bucket=bucket, Key="secret", Body=b"for Alice")
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration=CORS)
    upload = Upload(s3, bucket, "draft")
    upload.add(s3, 1, b"a draft")
    yield upload
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == CORS["CORSRules"]
    assert len(s3.list_multipart_uploads(Bucket=bucket)["Uploads"]) == 1
    upload.complete(s3)
    contents = {key: read(s3, bucket, key) for key in listing(s3, bucket)}
    assert contents == {"draft": b"a draft", "secret": b"for Alice"}


def test_a_tenant_reaches_nothing_of_another_tenant(network, s3, bucket, upload):
    bob = Tenant(network, "bob")
    own = bob.new_bucket()
    bob.s3.put_object(Bucket=own, Key="mine", Body=b"for Bob")
    own_upload = Upload(bob.s3, own, "draft")
    vault_id = network.rest("GET", f"/vaults/{bucket}")["id"]
    alias = vault_id.replace("_", "-")
    assert read(s3, alias, "secret") == b"for Alice"
    assert [item["Name"] for item in bob.s3.list_buckets()["Buckets"]] == [own]

    operations = reads() | writes(upload, f"{own}/mine")
    for setting in ["bucket_policy", "public_access_block", "bucket_lifecycle_configuration"]:
        operations[f"get_{setting}"] = {}
    operations["list_multipart_uploads"] = {}
    operations["list_parts"] = operations["abort_multipart_upload"]
    for name in [bucket, alias]:
        assert outcomes(bob.s3, name, operations) == dict.fromkeys(operations, 403)
        # The response does not reveal whether a key exists.
        with fails(403, "AccessDenied"):
            bob.s3.get_object(Bucket=name, Key="missing")
        with fails(403, "AccessDenied"):
            bob.s3.copy_object(Bucket=own, Key="stolen", CopySource=f"{name}/secret")
        with fails(403, "AccessDenied"):
            bob.s3.upload_part_copy(**own_upload.target, PartNumber=1, CopySource=f"{name}/secret")
        url = bob.s3.generate_presigned_url("get_object", {"Bucket": name, "Key": "secret"})
        assert network.fetch(url)[0] == 403
        post = bob.s3.generate_presigned_post(name, "secret")
        assert network.fetch(post["url"], "POST", *form(post["fields"], b"overwritten"))[0] == 403
    for source in [f"{vault_id}/secret", f"{own}/../{bucket}/secret"]:
        copy = {"copy_object": {"Key": "stolen", "CopySource": source}}
        assert outcomes(bob.s3, own, copy)["copy_object"] in (400, 403, 404)
    with fails(409, "BucketAlreadyExists"):
        bob.s3.create_bucket(Bucket=bucket)
    assert outcomes(bob.s3, alias, {"create_bucket": {}})["create_bucket"] in (400, 409)

    # Alice's upload ID does not work in Bob's bucket, even with the same key.
    by_id = {name: params for name, params in operations.items() if "UploadId" in params}
    assert outcomes(bob.s3, own, by_id) == dict.fromkeys(by_id, 404)
    assert list(listing(bob.s3, own)) == ["mine"]
    with pytest.raises(AssertionError, match=r"(?i)not.found|no (API )?key"):
        network.cli("keys", "s3", "alice", "--json", key=bob.key)


def test_scopes_and_vault_restrictions_apply(network, alice, bucket, upload):
    reader = Tenant(network, "reader", owners=["alice"], scopes=["files:read"]).s3
    allowed, denied = reads(), writes(upload, f"{bucket}/secret")
    assert outcomes(reader, bucket, allowed) == dict.fromkeys(allowed, 200)
    assert outcomes(reader, bucket, denied) == dict.fromkeys(denied, 403)
    with fails(403, "AccessDenied"):
        reader.create_bucket(Bucket="by-reader")

    uploader = Tenant(network, "uploader", owners=["alice"], scopes=["files:upload"]).s3
    other = alice.new_bucket()
    uploader.put_object(Bucket=other, Key="dropped", Body=b"x")
    with fails(403, "AccessDenied"):
        uploader.get_object(Bucket=bucket, Key="secret")
    with fails(403, "AccessDenied"):
        uploader.delete_object(Bucket=bucket, Key="secret")
    with fails(403, "AccessDenied"):
        uploader.copy_object(Bucket=other, Key="copy", CopySource=f"{bucket}/secret")

    restricted = Tenant(network, "restricted", owners=[], vaults=[other]).s3
    assert [item["Name"] for item in restricted.list_buckets()["Buckets"]] == [other]
    assert outcomes(restricted, bucket, allowed) == dict.fromkeys(allowed, 403)


def test_vault_and_key_quotas_apply(network, alice, s3):
    bucket = alice.new_bucket(maxBytes=1500)
    s3.put_object(Bucket=bucket, Key="a", Body=noise(1, 1000))
    with fails(403, "QuotaExceeded"):
        s3.put_object(Bucket=bucket, Key="b", Body=noise(2, 1000))
    with fails(403, "QuotaExceeded"):
        s3.copy_object(Bucket=bucket, Key="b", CopySource=f"{bucket}/a")
    with fails(403, "QuotaExceeded"):
        upload = Upload(s3, bucket, "b")
        upload.add(s3, 1, noise(2, 1000))
        upload.complete(s3)
    assert list(listing(s3, bucket)) == ["a"]
    s3.delete_object(Bucket=bucket, Key="a")
    s3.put_object(Bucket=bucket, Key="b", Body=noise(2, 1000))

    limited = Tenant(network, "limited", maxFile=1000, maxBytes=1500)
    bucket = limited.new_bucket()
    with fails(400, "EntityTooLarge"):
        limited.s3.put_object(Bucket=bucket, Key="a", Body=noise(3, 1001))
    limited.s3.put_object(Bucket=bucket, Key="a", Body=noise(3, 1000))
    with fails(403, "QuotaExceeded"):
        limited.s3.put_object(Bucket=bucket, Key="b", Body=noise(4, 1000))

    throttled = Tenant(network, "throttled", perMinute=3).s3
    with fails(503, "SlowDown"):
        for _ in range(10):
            throttled.list_buckets()


def test_rotation_and_revocation_apply_to_credentials_and_presigned_urls(network):
    tenant = Tenant(network, "rotated")
    target = {"Bucket": tenant.new_bucket(), "Key": "a"}
    tenant.s3.put_object(**target, Body=b"a")

    def rotate(grace):
        old = tenant.s3
        tenant.key = network.rest("POST", f"/keys/{tenant.id}/rotate", {"grace": grace})["key"]
        tenant.load_credentials()
        tenant.s3.head_object(**target)
        return old

    rotate("1h").head_object(**target)
    with fails(403, "InvalidAccessKeyId"):
        rotate("0s").get_object(**target)
    url = tenant.s3.generate_presigned_url("get_object", target)
    assert network.fetch(url)[0] == 200
    network.rest("DELETE", f"/keys/{tenant.id}")
    with fails(403, "InvalidAccessKeyId"):
        tenant.s3.get_object(**target)
    assert network.fetch(url)[0] == 403


def test_writes_and_secret_reads_are_audited_and_the_secret_is_not_stored(network):
    tenant = Tenant(network, "audited")
    target = {"Bucket": tenant.new_bucket(), "Key": "a"}
    tenant.s3.put_object(**target, Body=b"a")
    entries = network.rest("GET", f"/audit?key={tenant.id}")["items"]
    actions = {entry["action"] for entry in entries}
    assert actions >= {"key.s3_credentials", "vault.create", "file.upload"}
    assert tenant.secret not in json.dumps(entries)
    files = [path for path in network.home.glob("control-plane/*.db*") if path.is_file()]
    assert files
    assert not [path for path in files if tenant.secret.encode() in path.read_bytes()]
