"""Signed URLs, created without a request to the control plane."""

import hmac
import re
import time
import unicodedata
from base64 import urlsafe_b64encode
from datetime import datetime
from ipaddress import ip_network
from urllib.parse import quote

from .generated.schemas import LinkImage, LinkSecret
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
    image: LinkImage | None = None,
) -> str:
    """Returns a signed URL for one file.

    - `secret`: the result of `Client.get_link_secret` for this vault
    - `vault`: the vault's name or ID
    - `path`: the file's name, not percent-encoded
    - `edge`: such as "https://cdn.example.com"; without it, the result is a path for any edge
    - `expires`: seconds from now, or a time; edges ignore it while the vault is public
    - `network`: the only address or network that may use the URL, such as "203.0.113.0/24"
    - `head_only`: allow only HEAD requests
    - `image`: the only variant that the URL serves, such as `{"width": 128, "format": "auto"}`

    Raises `ValueError` if `path` is missing, empty or a folder, or if an argument cannot be part
    of a valid URL.
    """
    return _sign(secret, vault, file_path(path), edge, expires, network, head_only, image)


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
    image: LinkImage | None = None,
) -> str:
    """Returns a signed URL for every file below a folder, or in the vault.

    Pass either a `path` that ends with "/", or `whole_vault=True`. The other arguments and the
    errors are those of `sign_file_offline`.
    """
    folder = folder_path(path, whole_vault, "whole_vault")
    return _sign(secret, vault, folder, edge, expires, network, head_only, image)


def _sign(
    secret: LinkSecret,
    vault: str,
    path: str,
    edge: str,
    expires: float | datetime,
    network: str | None,
    head_only: bool,
    image: LinkImage | None,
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
    if image is not None:
        if secret.get("resizeImages") is False:
            raise ValueError(
                f"vault {vault!r} does not resize images; "
                "enable resizeImages, and call get_link_secret again"
            )
        fields += "~" + _image_field(image)
    payload = f"wcdn link 1\n{fields}\n{signed_path}".encode()
    digest = hmac.digest(bytes.fromhex(secret["secret"]), payload, "sha256")
    signature = urlsafe_b64encode(digest).decode().rstrip("=")
    location = "/".join(quote(part, safe="") for part in [vault, *parts])
    return f"{edge.rstrip('/')}/cdn/l/{fields}~{signature}/{location}{'/' if is_folder else ''}"


def _image_field(image: LinkImage) -> str:
    """Formats image options in the canonical form that edges require, such as "i_w128_webp"."""
    if typos := image.keys() - {"width", "height", "fit", "format"}:
        raise ValueError(f"image.{min(typos)} is unknown; use width, height, fit or format")
    parts = ["i"]
    for name, pixels in (("width", image.get("width")), ("height", image.get("height"))):
        if pixels is None:
            continue
        if type(pixels) is not int or not 0 < pixels < 2**32:
            raise ValueError(f"image.{name} is {pixels!r}; use a positive whole number of pixels")
        parts.append(f"{name[0]}{pixels}")
    fit = image.get("fit")
    if fit is not None and _one_of("fit", fit, ("contain", "cover")) == "cover":
        if not (image.get("width") and image.get("height")):
            raise ValueError('image.fit "cover" needs a width and a height')
        parts.append("cover")
    if (output := image.get("format")) is not None:
        output = "jpeg" if output.lower() == "jpg" else output
        parts.append(_one_of("format", output, ("auto", "webp", "jpeg", "png")))
    return "_".join(parts)


def _one_of(name: str, value: str, allowed: tuple[str, ...]) -> str:
    if value.lower() not in allowed:
        raise ValueError(f"image.{name} is {value!r}; use one of {', '.join(allowed)}")
    return value.lower()
