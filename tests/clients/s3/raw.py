"""Signed requests that an SDK would not send."""

import hashlib
import http.client
import re
import socket
from urllib.parse import urlsplit

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

SIGNED_CHUNKS = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
UNSIGNED_CHUNKS = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"


def sha256(data):
    return hashlib.sha256(data).hexdigest()


class Request:
    """A request that a test can alter between signing and sending."""

    def __init__(self, tenant, method, path, body=b"", headers=None, payload_hash=None):
        self.method, self.path, self.body = method, path, body
        self.address = urlsplit(tenant.endpoint).netloc
        self.signer = S3SigV4Auth(Credentials(tenant.access_key, tenant.secret), "s3", "auto")
        self.signer.payload = lambda _: payload_hash or sha256(body)
        self.signed = AWSRequest(method, tenant.endpoint + path, headers)
        self.signer.add_auth(self.signed)
        self.headers = dict(self.signed.headers)

    def signed_chunks(self, *chunks):
        """Returns the aws-chunked encoding of these chunks, with their chain of signatures."""
        previous, body = self.headers["Authorization"][-64:], b""
        scope = [self.signed.context["timestamp"], self.signer.credential_scope(self.signed)]
        for chunk in [*chunks, b""]:
            lines = ["AWS4-HMAC-SHA256-PAYLOAD", *scope, previous, sha256(b""), sha256(chunk)]
            previous = self.signer.signature("\n".join(lines), self.signed)
            body += f"{len(chunk):x};chunk-signature={previous}\r\n".encode() + chunk + b"\r\n"
        return body

    def send(self, body=None, headers=None, hang_up=False):
        """Returns the status and the S3 error code, if there is one."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        body = self.body if body is None else body
        connection.request(self.method, self.path, body, self.headers | (headers or {}))
        if hang_up:
            connection.sock.shutdown(socket.SHUT_WR)
        response = connection.getresponse()
        code = re.search(r"<Code>(\w+)</Code>", response.read().decode())
        connection.close()
        return response.status, code and code[1]
