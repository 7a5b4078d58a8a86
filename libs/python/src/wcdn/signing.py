"""Signed URLs, created without a request to the control plane."""

import hmac
import re
import time
import unicodedata
from base64 import urlsafe_b64encode
from datetime import datetime
from ipaddress import ip_network
from urllib.parse import quote

from .generated.schemas import LinkSecret
from .sign_targets import INVALID_SEGMENTS, check_segments, file_path, folder_path

MAX_FOLDER_DEPTH = 255


def sign_file_offline(
    secret: LinkSecret,
    vault: str,
    path: str,
    *,
    edge: str = "",
    expires: float | datetime = 3600,
    network: str | None = None,
    head_only: bool = False,
) -> str:
    """Returns a signed URL for one file.

    - `secret`: the result of `Client.get_link_secret` for this vault
    - `vault`: the vault's name or ID
    - `path`: the file's name, not percent-encoded
    - `edge`: such as "https://cdn.example.com"; without it, the result is a path for any edge
    - `expires`: seconds from now, or a time
    - `network`: the only address or network that may use the URL, such as "203.0.113.0/24"
    - `head_only`: allow only HEAD requests

    Raises `ValueError` if `path` is missing, empty or a folder, or if an argument cannot be part
    of a valid URL.
    """
    return _sign(secret, vault, file_path(path), edge, expires, network, head_only)


def sign_folder_offline(
    secret: LinkSecret,
    vault: str,
    path: str | None = None,
    *,
    whole_vault: bool = False,
    edge: str = "",
    expires: float | datetime = 3600,
    network: str | None = None,
    head_only: bool = False,
) -> str:
    """Returns a signed URL for every file below a folder, or in the vault.

    Pass either a `path` that ends with "/", or `whole_vault=True`. The other arguments and the
    errors are those of `sign_file_offline`.
    """
    folder = folder_path(path, whole_vault, "whole_vault")
    return _sign(secret, vault, folder, edge, expires, network, head_only)


def sign_url(
    secret: LinkSecret,
    vault: str,
    path: str,
    *,
    edge: str = "",
    expires: float | datetime = 3600,
    network: str | None = None,
    head_only: bool = False,
) -> str:
    """Deprecated. Use `sign_file_offline` or `sign_folder_offline`.

    Signs a file, a folder if `path` ends with "/", or the whole vault if `path` is empty.
    """
    return _sign(secret, vault, path, edge, expires, network, head_only)


def _sign(
    secret: LinkSecret,
    vault: str,
    path: str,
    edge: str,
    expires: float | datetime,
    network: str | None,
    head_only: bool,
) -> str:
    if not re.fullmatch("[0-9a-fA-F]{64}", secret["secret"]):
        raise ValueError("secret must have 64 hexadecimal digits; use get_link_secret")
    if not vault or vault in INVALID_SEGMENTS:
        raise ValueError(f"vault {vault!r} cannot be part of a URL; use the vault's ID")
    is_folder = path == "" or path.endswith("/")
    signed_path = unicodedata.normalize("NFC", path.removesuffix("/"))
    parts = signed_path.split("/") if signed_path else []
    if signed_path:
        check_segments(path)
    if is_folder and len(parts) > MAX_FOLDER_DEPTH:
        raise ValueError(f"path has {len(parts)} folders; the limit is {MAX_FOLDER_DEPTH}")
    now = time.time()
    expires_at = expires.timestamp() if isinstance(expires, datetime) else now + expires
    if not now < expires_at < now + 3653 * 86400:
        raise ValueError(f"expires is {expires}; use seconds or a time within the next ten years")

    fields = f"{int(expires_at)}~{secret['number']}~{f'd{len(parts)}' if is_folder else 'f'}"
    if head_only:
        fields += "~h"
    if network is not None:
        fields += "~n" + str(ip_network(network, strict=False)).replace("/", "_")
    payload = f"wcdn link 1\n{fields}\n{signed_path}".encode()
    digest = hmac.digest(bytes.fromhex(secret["secret"]), payload, "sha256")
    signature = urlsafe_b64encode(digest).decode().rstrip("=")
    location = "/".join(quote(part, safe="") for part in [vault, *parts])
    return f"{edge.rstrip('/')}/cdn/l/{fields}~{signature}/{location}{'/' if is_folder else ''}"
