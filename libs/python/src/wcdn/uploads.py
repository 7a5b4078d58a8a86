"""Resumable uploads (tus 1.0). Bytes that the server has acknowledged are never sent again."""

import time
from base64 import b64encode
from collections.abc import Callable, Iterator
from functools import partial
from typing import BinaryIO, NamedTuple, TypeVar

from .calls import UPLOAD_TIMEOUT_S, Params, quote_segment
from .errors import ApiError, Unreachable
from .forms import CHUNK_BYTES
from .generated.operations import Operations
from .generated.schemas import File
from .generated.schemas import Upload as UploadState
from .transport import Body

PART_BYTES = 16 << 20
"""Size of each part, which stays in memory in case it must be sent again."""

RETRY_DELAYS_S = (0.5, 1.0, 3.0, 5.0, 10.0, 20.0, 20.0)
"""Retry delays. They total one minute, which is longer than a control plane takes to restart."""

TUS_CONTENT_TYPE = "application/offset+octet-stream"

Result = TypeVar("Result")


class Progress(NamedTuple):
    """Progress of an upload, in bytes."""

    sent: int
    total: int | None
    """Total size, or None until the end of a stream is reached."""
    upload: str | None
    """ID to pass to `Client.upload` as `resume`. None for a small file sent in one request."""


ProgressCallback = Callable[[Progress], object]

Listener = ProgressCallback
"""Deprecated alias of `ProgressCallback`."""


class Upload:
    """A resumable upload in progress."""

    def __init__(
        self,
        api: Operations,
        source: BinaryIO,
        length: int | None,
        on_progress: ProgressCallback | None,
    ) -> None:
        self._api = api
        self._source = source
        self._length = length
        self._on_progress = on_progress
        self._id = ""
        self._received = 0
        """Number of bytes that the control plane is known to have received."""
        self._length_declared = length is not None
        """Whether the control plane knows the total length."""
        self._failures = 0

    def begin(self, metadata: dict[str, str]) -> None:
        pairs = (f"{name} {b64encode(value.encode()).decode()}" for name, value in metadata.items())
        length = (
            {"Upload-Defer-Length": 1} if self._length is None else {"Upload-Length": self._length}
        )
        headers: Params = {"Upload-Metadata": ",".join(pairs), **length}
        location = self._retry(lambda: self._tus_request("POST", "/uploads", headers)["location"])
        self._id = location.rsplit("/", 1)[-1]

    def resume(self, id: str) -> None:
        """Resumes an earlier upload at the offset that the server reports."""
        self._id = id
        self._retry(self._refresh_offset)
        if self._source.seekable():
            self._source.seek(self._received, 1)
        else:
            read_up_to(self._source, self._received)

    def finish(self) -> File:
        """Sends the remaining bytes and returns the file."""
        offset = self._received
        while offset != self._length or not self._length_declared:
            part = self._read_part(offset)
            self._retry(partial(self._send_part, part, offset))
            offset += len(part)
        file = self._retry(self._fetch_state).get("file")
        if file is None:
            raise ApiError(404, "FILE_UNKNOWN", "the uploaded file was since deleted or replaced")
        return file

    def _read_part(self, offset: int) -> bytes:
        """Reads the next part. Reaching the end of a stream determines the total length."""
        limit = PART_BYTES if self._length is None else min(PART_BYTES, self._length - offset)
        part = read_up_to(self._source, limit)
        if len(part) < limit:
            if self._length is not None:
                raise EOFError(f"the file ended after {offset + len(part)} of {self._length} bytes")
            self._length = offset + len(part)
        return part

    def _send_part(self, part: bytes, offset: int) -> None:
        """Sends the bytes of a part that the control plane has not received yet."""
        if self._failures:
            self._refresh_offset()
        if not offset <= self._received <= offset + len(part):
            raise Unreachable(f"unexpected upload offset {self._received}; expected {offset}")
        unsent = part[self._received - offset :]
        declares_length = self._length is not None and not self._length_declared
        if not unsent and not declares_length:
            return
        headers: dict[str, str | int] = {
            "Content-Type": TUS_CONTENT_TYPE,
            "Content-Length": len(unsent),
            "Upload-Offset": self._received,
        }
        if self._length is not None and declares_length:
            headers["Upload-Length"] = self._length
        response_headers = self._tus_request(
            "PATCH", f"/uploads/{self._id}", headers, self._chunks(unsent)
        )
        self._received = int(response_headers["upload-offset"])
        self._length_declared = self._length is not None

    def _chunks(self, data: bytes) -> Iterator[bytes]:
        for start in range(0, len(data), CHUNK_BYTES):
            chunk = data[start : start + CHUNK_BYTES]
            yield chunk
            if self._on_progress:
                sent = self._received + start + len(chunk)
                self._on_progress(Progress(sent, self._length, self._id))

    def _refresh_offset(self) -> None:
        """Fetches the upload's offset. Progress resets the failure count."""
        upload = self._fetch_state()
        if upload["received"] > self._received:
            self._failures = 0
        self._received = upload["received"]
        self._length_declared = upload.get("length") is not None

    def _fetch_state(self) -> UploadState:
        """Fetches the upload. After its last byte, the response waits until the file is created."""
        path = f"/uploads/{quote_segment(self._id)}"
        state: UploadState = self._api._call("GET", path, min_timeout=UPLOAD_TIMEOUT_S)
        return state

    def _tus_request(
        self, method: str, path: str, headers: Params, body: Body | None = None
    ) -> dict[str, str]:
        headers = {"Tus-Resumable": "1.0.0", **headers}
        with self._api._send(method, path, None, headers, body, UPLOAD_TIMEOUT_S) as response:
            return {name.lower(): value for name, value in response.headers.items()}

    def _retry(self, step: Callable[[], Result]) -> Result:
        """Runs a step, retrying transient errors with backoff."""
        while True:
            try:
                result = step()
                self._failures = 0
                return result
            except (ApiError, Unreachable) as error:
                if self._failures == len(RETRY_DELAYS_S) or not is_transient(error):
                    if isinstance(error, Unreachable):
                        error.upload = self._id or None
                    raise
                retry_after = getattr(error, "retry_after", None) or 0
                time.sleep(max(retry_after, RETRY_DELAYS_S[self._failures]))
                self._failures += 1


def is_transient(error: ApiError | Unreachable) -> bool:
    """Returns whether an error is transient, so that a retry may succeed."""
    if isinstance(error, Unreachable) or error.retry_after:
        return True
    return error.status in (502, 503, 504) or error.code == "UPLOAD_OFFSET"


def read_up_to(source: BinaryIO, limit: int) -> bytes:
    """Reads `limit` bytes, or all that remain. A single read may return fewer."""
    parts, remaining = list[bytes](), limit
    while remaining and (part := source.read(min(remaining, PART_BYTES))):
        parts.append(part)
        remaining -= len(part)
    return b"".join(parts)
