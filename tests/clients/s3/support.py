"""Test data, assertions and helpers that do not depend on the network."""

import contextlib
import os
import random
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

MIB = 1 << 20
NFC, NFD = "caf\u00e9", "cafe\u0301"


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def extended(*values):
    """Returns a test case that only `make test-all` runs."""
    return pytest.param(*values, marks=pytest.mark.extended)


def eventually(condition, interval=0.05):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition did not hold within 60 seconds"
        time.sleep(interval)


def run(*command, env=None, cwd=None):
    """Returns the output of a command that must succeed."""
    env = os.environ | (env or {})
    result = subprocess.run(
        command,
        env=env,
        cwd=cwd,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def status_and_code(error):
    return error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"]


@contextlib.contextmanager
def fails(status, code=None):
    """Expects an S3 error. A response to HEAD has no code, so boto3 reports its status instead."""
    with pytest.raises(ClientError) as caught:
        yield
    assert status_and_code(caught.value) == (status, code or str(status)), caught.value


def read(s3, bucket, key, **options):
    return s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()


def listing(s3, bucket):
    """Returns the ETag of each key."""
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return {item["Key"]: item["ETag"] for page in pages for item in page.get("Contents", [])}


class Upload:
    """A multipart upload. Each call can use a different client."""

    def __init__(self, s3, bucket, key, **options):
        created = s3.create_multipart_upload(Bucket=bucket, Key=key, **options)
        self.target = {"Bucket": bucket, "Key": key, "UploadId": created["UploadId"]}
        self.etags = {}

    def add(self, s3, number, body):
        self.etags[number] = s3.upload_part(**self.target, PartNumber=number, Body=body)["ETag"]

    def complete(self, s3, numbers=None, **options):
        parts = [{"PartNumber": n, "ETag": self.etags[n]} for n in numbers or sorted(self.etags)]
        return s3.complete_multipart_upload(
            **self.target, MultipartUpload={"Parts": parts}, **options
        )


def assert_one_writer_wins(clients, bucket, key, **condition):
    """Sends one conditional PUT from each client concurrently, and returns the winner's ETag."""

    def write(n):
        body = f"{condition} {n}".encode()
        try:
            return clients[n].put_object(Bucket=bucket, Key=key, Body=body, **condition), body
        except ClientError as error:
            losses = [(412, "PreconditionFailed"), (409, "ConditionalRequestConflict")]
            assert status_and_code(error) in losses, error

    with ThreadPoolExecutor(len(clients)) as pool:
        [(response, body)] = filter(None, pool.map(write, range(len(clients))))
    assert {read(s3, bucket, key) for s3 in clients} == {body}
    return response["ETag"]


def write_tree(root, large_size):
    """Writes files whose names and sizes often break S3 implementations."""
    names = [f"{NFD}/{NFD}.txt", "a b/c d.txt", "a+b.txt", "100%25 &<x>=?#.txt", "a/b/c/d", "日本"]
    files = {name: noise(name, 1000 + n) for n, name in enumerate(names)}
    files |= {"empty": b"", "a/also-empty": b"", "large.bin": noise(root.name, large_size)}
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    return files


def read_tree(root):
    paths = (path for path in root.rglob("*") if path.is_file())
    return {str(path.relative_to(root)): path.read_bytes() for path in paths}


def form(fields, content):
    """Returns the body and headers of a browser's POST form."""
    parts = [(f'name="{name}"', value.encode()) for name, value in fields.items()]
    parts.append(('name="file"; filename="photo.txt"', content))
    body = b"".join(
        f"--frontier\r\nContent-Disposition: form-data; {name}\r\n\r\n".encode() + value + b"\r\n"
        for name, value in parts
    )
    return body + b"--frontier--\r\n", {"content-type": "multipart/form-data; boundary=frontier"}
