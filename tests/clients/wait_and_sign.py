"""Tests upload-and-wait and local URL signing against a running fleet.

wait_and_sign.py URL KEY PUBLISHER
"""

import hmac
import json
import os
import sys
from base64 import urlsafe_b64encode
from datetime import UTC, datetime, timedelta
from unittest import TestCase
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

from wcdn import Client, UploadFailed, WaitTimeout, sign_file_offline, sign_folder_offline
from wcdn.generated.schemas import LinkImage
from wcdn.sign_targets import FileLink, FolderLink

url, key, publisher = sys.argv[1:]
wcdn, check = Client(url, key), TestCase()
VAULT, NAME = "Büro", "Grüße/it's 100% (日本)?#+.txt"


def fetch(url: str, method: str = "GET", body: object = None) -> bytes | int:
    """Returns the body, or the status of an error."""
    data = None if body is None else json.dumps(body).encode()
    try:
        with urlopen(Request(url, data, method=method), timeout=60) as response:
            return bytes(response.read())
    except HTTPError as error:
        return error.code


def without_signer(path: str, signed_path: str) -> str:
    """Verifies a path from the API, and signs it again without the field that names the API key."""

    def sign(fields: list[str]) -> str:
        payload = "\n".join(["wcdn link 1", "~".join(fields), signed_path]).encode()
        digest = hmac.digest(bytes.fromhex(secret["secret"]), payload, "sha256")
        return "~".join([*fields, urlsafe_b64encode(digest).decode().rstrip("=")])

    token = path.split("/")[3]
    *fields, signer, _ = token.split("~")
    assert signer.startswith("k") and sign([*fields, signer]) == token, path
    return path.replace(token, sign(fields))


wcdn.create_vault({"name": VAULT, "access": "private"})
secret = wcdn.get_link_secret(VAULT)
# A form upload and a resumable one.
for name, content in [("large.bin", os.urandom(1_100_000)), (NAME, b"hello")]:
    headers = {"Content-Language": "de, en"}
    file = wcdn.upload(VAULT, content, name, headers=headers, remaining_files=0, wait=100)
    assert len(file["urls"]) == 3, file
    for by_id in file["urls"].values():
        edge = by_id.split("/cdn/")[0]
        assert fetch(sign_file_offline(secret, VAULT, name, edge=edge)) == content
        stored = fetch(by_id)
        assert isinstance(stored, bytes) and stored.startswith(b"age-encryption.org"), by_id
    with urlopen(sign_file_offline(secret, VAULT, name, edge=edge), timeout=60) as response:
        assert response.headers["Content-Language"] == "de, en", response.headers

assert fetch(sign_file_offline(secret, VAULT, NAME.replace("ü", "u\u0308"), edge=edge)) == b"hello"
folder = sign_folder_offline(secret, VAULT, "Grüße/", edge=edge)
assert fetch(folder + quote(NAME.split("/")[1])) == b"hello"
assert fetch(folder.replace(quote("Grüße/"), "large.bin")) == 403
assert (
    fetch(sign_folder_offline(secret, VAULT, whole_vault=True, edge=edge) + quote(NAME)) == b"hello"
)
head = sign_file_offline(secret, VAULT, NAME, edge=edge, head_only=True, network="127.0.0.1")
assert (fetch(head, "HEAD"), fetch(head)) == (b"", 403)
assert fetch(sign_file_offline(secret, VAULT, NAME, edge=edge, network="203.0.113.0/24")) == 403

until, network = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1), "2001:0DB8:0::/32"
options: FolderLink = {"vault": VAULT, "until": until.isoformat(), "network": network}
one: FileLink = {"vault": VAULT, "path": NAME, "until": until.isoformat(), "network": network}
links = [
    wcdn.sign_file(one),
    wcdn.sign_folder({**options, "path": "Grüße/a/"}),
    wcdn.sign_folder({**options, "wholeVault": True}),
]
assert [link.get("covers") for link in links] == ["file", "folder", "vault"], links
signed = zip(links, [NAME, "Grüße/a", ""], strict=True)
assert [without_signer(link["path"], path) for link, path in signed] == [
    sign_file_offline(secret, VAULT, NAME, expires=until, network=network),
    sign_folder_offline(secret, VAULT, "Grüße/a/", expires=until, network=network),
    sign_folder_offline(secret, VAULT, whole_vault=True, expires=until, network=network),
]
with check.assertRaisesRegex(ValueError, "does not resize images"):
    sign_file_offline(secret, VAULT, NAME, image={"width": 64})
wcdn.update_vault(VAULT, {"resizeImages": True}, if_match="*")
secret = wcdn.get_link_secret(VAULT)
images: list[LinkImage] = [
    {},
    {"height": 9, "fit": "contain"},
    {"width": 8, "height": 9, "fit": "Cover", "format": "jpg"},
]
for image in images:
    link = wcdn.sign_file({**one, "image": image})
    offline = sign_file_offline(secret, VAULT, NAME, expires=until, network=network, image=image)
    assert offline == without_signer(link["path"], NAME), link
for path, expires in [("/a", 60), ("a/../b", 60), ("a", -1), ("a", until.timestamp())]:
    check.assertRaises(ValueError, sign_file_offline, secret, VAULT, path, expires=expires)
check.assertRaises(ValueError, wcdn.upload, VAULT, b"x", "x", wait=True)

fetch(f"{publisher}/_faults", "PUT", {"refuse": True})
with check.assertRaises(WaitTimeout) as timeout:
    wcdn.upload(VAULT, b"never", "never.txt", wait=0)
with check.assertRaisesRegex(UploadFailed, "never.txt has failed: ."):
    wcdn.wait_for_file(timeout.exception.file, 100)
