"""Validation of what a signed URL covers, for both the API and the offline signers."""

from typing import NotRequired, TypedDict

from .generated.schemas import LinkImage

INVALID_SEGMENTS = ("", ".", "..")
"""Names that cannot be a segment of a URL's path."""


class LinkOptions(TypedDict):
    """The fields of `NewLink` that do not say what the URL covers."""

    vault: str
    expiresIn: NotRequired[str | None]
    until: NotRequired[str | None]
    network: NotRequired[str | None]
    headOnly: NotRequired[bool]
    image: NotRequired[LinkImage | None]


class FileLink(LinkOptions):
    """Argument of `Client.sign_file`."""

    path: str
    """The file's name, not percent-encoded."""


class FolderLink(LinkOptions):
    """Argument of `Client.sign_folder`. It has either `path` or `wholeVault`."""

    path: NotRequired[str]
    """The folder's name with a trailing "/", not percent-encoded."""
    wholeVault: NotRequired[bool]
    """Whether to sign every file in the vault."""


def file_path(path: object) -> str:
    """Returns the path if it names one file, and raises `ValueError` otherwise."""
    if not isinstance(path, str) or not path:
        raise ValueError(f"path is {path!r}; pass the name of the file to sign")
    if path.endswith("/"):
        raise ValueError(f"path {path!r} is a folder; pass a file name, or use sign_folder")
    check_segments(path)
    return path


def folder_path(path: object, whole_vault: object, option: str) -> str:
    """Returns the path if it names a folder, or "" for the whole vault.

    Raises `ValueError` otherwise. `option` is the caller's name for `whole_vault`.
    """
    if whole_vault is True:
        if path is not None:
            raise ValueError(f"pass either path or {option}, not both")
        return ""
    if not isinstance(path, str) or path in ("", "/"):
        raise ValueError(f'path is {path!r}; pass a folder such as "reports/", or set {option}')
    # If the slash were optional, f"users/{id}" would sign every user's files when the ID is empty.
    if not path.endswith("/"):
        raise ValueError(f'path {path!r} must end with "/" to be a folder')
    check_segments(path)
    return path


def check_network(network: str | None) -> None:
    """Rejects an empty network, which the API reads as any address."""
    if network == "":
        raise ValueError("network is empty; omit it to allow any address")


def check_segments(path: str) -> None:
    """Rejects a path with a segment that a URL cannot hold."""
    if any(segment in INVALID_SEGMENTS for segment in path.removesuffix("/").split("/")):
        raise ValueError(f'path {path!r} has an empty, "." or ".." segment; omit any leading "/"')
