"""The client: all API operations, plus uploads of any size."""

import math
import os
import time
from collections.abc import Iterable
from contextlib import nullcontext
from io import SEEK_END, BytesIO, TextIOBase
from typing import BinaryIO

from .errors import ApiError, Unreachable, UploadFailed, WaitTimeout
from .forms import Form, FormFile
from .generated.operations import Operations
from .generated.schemas import File
from .uploads import Listener, Progress, Upload, is_passing

FORM_BYTES = 1 << 20
"""Files up to this size are sent in one request, because resending is cheaper than resuming."""

MAX_WAIT_S = 25.0
"""The longest that the control plane holds one request."""

PAUSE_S = 0.5
"""Pause between requests, in case the control plane responds early."""


class Client(Operations):
    """Client for a WCDN control plane. It is safe to share between threads."""

    def upload(
        self,
        vault: str,
        source: str | os.PathLike[str] | bytes | BinaryIO,
        name: str | None = None,
        *,
        tags: Iterable[str] = (),
        epochs: int | None = None,
        content_type: str | None = None,
        progress: Listener | None = None,
        resume: str | None = None,
        wait: float | None = None,
    ) -> File:
        """Uploads a file. Uploads larger than 1 MiB resume after a dropped connection.

        - `source`: a path, bytes, or a stream, which is read from its current position
        - `name`: file name in the vault, including folders; defaults to the path's base name
        - `epochs`: number of Walrus epochs to store the file for; defaults to the vault's setting
        - `progress`: callback that receives a `Progress` as data is sent
        - `resume`: ID of an interrupted upload, from `Unreachable.upload` or `Progress.upload`
        - `wait`: wait up to this many seconds until the file's URLs work; see `wait_for_file`
        """
        if wait is not None:
            check_seconds(wait)
        if isinstance(source, str | os.PathLike):
            name = name or os.path.basename(source)
        if not name:
            raise ValueError("name is required unless source is a path")
        tags = [tags] if isinstance(tags, str) else list(tags)
        with opened(source) as stream:
            length = length_of(stream)
            if length is not None and length <= FORM_BYTES and resume is None:
                file = FormFile(name, stream.read(), content_type)
                form = Form(vault=vault, tag=tags, epochs=epochs or (), file=file)
                start = time.monotonic()
                held = None if wait is None else duration(min(wait, MAX_WAIT_S))
                (stored,) = self.upload_files(form, wait=held)["files"]
                if progress:
                    progress(Progress(length, length, None))
                if wait is None or is_served(stored):
                    return stored
                return self.wait_for_file(stored, max(0, start + wait - time.monotonic()))
            upload = Upload(self, stream, length, progress)
            if resume:
                upload.resume(resume)
            else:
                said = {"vault": vault, "filename": name, "tags": ",".join(tags)}
                said |= {"epochs": str(epochs or ""), "filetype": content_type or ""}
                upload.begin({name: it for name, it in said.items() if it})
            stored = upload.finish()
        return stored if wait is None else self.wait_for_file(stored, wait)

    def wait_for_file(self, file: File, timeout: float = 300) -> File:
        """Waits until Walrus stores a file and edges serve it. Returns the updated file.

        Raises `UploadFailed` if the file has failed or expired, and `WaitTimeout` after `timeout`
        seconds. Transient errors are retried until then. Needs the scope `files:read`.
        """
        check_seconds(timeout)
        deadline = time.monotonic() + timeout
        while True:
            pause, cause = PAUSE_S, None
            held = min(deadline - time.monotonic(), MAX_WAIT_S, self._timeout / 2)
            try:
                file = self.get_file(file["id"], wait=duration(held))
                if is_served(file):
                    return file
            except (ApiError, Unreachable) as error:
                if not is_passing(error):
                    raise
                pause, cause = max(pause, getattr(error, "retry_after", None) or 0), error
            left = deadline - time.monotonic()
            if left <= 0:
                raise WaitTimeout(file) from cause
            time.sleep(min(pause, left))


def is_served(file: File) -> bool:
    """Returns whether every region serves the file. Raises `UploadFailed` if none ever will."""
    if file["status"] in ("failed", "expired"):
        raise UploadFailed(file)
    return file["status"] == "certified" and set(file["urls"]) <= set(file["served"])


def check_seconds(seconds: float) -> None:
    """Rejects `wait=True` too, which would mean one second."""
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not seconds >= 0:
        raise ValueError(f"the time to wait is {seconds!r}; use a number of seconds")


def duration(seconds: float) -> str:
    """Formats seconds for the `wait` parameter."""
    return f"{max(1, math.ceil(seconds * 1000))}ms"


def opened(source: str | os.PathLike[str] | bytes | BinaryIO) -> nullcontext[BinaryIO] | BinaryIO:
    """Opens the source as a stream. A stream that the caller passed in is left open."""
    if isinstance(source, str | os.PathLike):
        return open(source, "rb")
    if isinstance(source, bytes | bytearray | memoryview):
        return BytesIO(source)
    if isinstance(source, TextIOBase) or not hasattr(source, "read"):
        kind = type(source).__name__
        raise TypeError(f"cannot upload a {kind} object; pass a path, bytes or a binary stream")
    return nullcontext(source)


def length_of(stream: BinaryIO) -> int | None:
    """Returns the number of bytes remaining, or None if the stream is not seekable."""
    if not stream.seekable():
        return None
    here = stream.tell()
    end = stream.seek(0, SEEK_END)
    stream.seek(here)
    return end - here
