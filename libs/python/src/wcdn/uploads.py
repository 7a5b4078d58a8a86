"""Resumable uploads (tus 1.0). Bytes that the server has acknowledged are never sent again."""

import time
from base64 import b64encode
from collections.abc import Callable, Iterator
from functools import partial
from typing import BinaryIO, NamedTuple, TypeVar

from .calls import FILES_S, Values
from .errors import ApiError, Unreachable
from .forms import PIECE_BYTES
from .generated.operations import Operations
from .generated.schemas import File
from .transport import Body

PART_BYTES = 16 << 20
"""Size of each part, which stays in memory in case it must be sent again."""

RETRY_S = (0.5, 1.0, 3.0, 5.0, 10.0, 20.0, 20.0)
"""Retry delays. They total one minute, which is longer than a control plane takes to restart."""

BYTES = "application/offset+octet-stream"

Done = TypeVar("Done")


class Progress(NamedTuple):
    """Progress of an upload, in bytes."""

    sent: int
    total: int | None
    """Total size, or None until the end of a stream is reached."""
    upload: str | None
    """ID to pass to `Client.upload` as `resume`. None for a small file sent in one request."""


Listener = Callable[[Progress], object]


class Upload:
    """A resumable upload in progress."""

    def __init__(
        self, api: Operations, source: BinaryIO, length: int | None, listener: Listener | None
    ) -> None:
        self._api = api
        self._source = source
        self._length = length
        self._listener = listener
        self._id = ""
        self._received = 0
        """Number of bytes that the control plane is known to have received."""
        self._knows_length = length is not None
        """Whether the control plane knows the total length."""
        self._failures = 0

    def begin(self, metadata: dict[str, str]) -> None:
        pairs = (f"{name} {b64encode(it.encode()).decode()}" for name, it in metadata.items())
        length = (
            {"Upload-Defer-Length": 1} if self._length is None else {"Upload-Length": self._length}
        )
        headers: Values = {"Upload-Metadata": ",".join(pairs), **length}
        location = self._persist(lambda: self._ask("POST", "/uploads", headers)["location"])
        self._id = location.rsplit("/", 1)[-1]

    def resume(self, id: str) -> None:
        """Resumes an earlier upload at the offset that the server reports."""
        self._id = id
        self._persist(self._find)
        if self._source.seekable():
            self._source.seek(self._received, 1)
        else:
            read(self._source, self._received)

    def finish(self) -> File:
        """Sends the remaining bytes and returns the file."""
        at = self._received
        while at != self._length or not self._knows_length:
            part = self._next(at)
            self._persist(partial(self._deliver, part, at))
            at += len(part)
        file = self._persist(lambda: self._api.get_upload(self._id)).get("file")
        if file is None:
            raise ApiError(404, "FILE_UNKNOWN", "the uploaded file was since deleted or replaced")
        return file

    def _next(self, at: int) -> bytes:
        """Reads the next part. Reaching the end of a stream determines the total length."""
        most = PART_BYTES if self._length is None else min(PART_BYTES, self._length - at)
        part = read(self._source, most)
        if len(part) < most:
            if self._length is not None:
                raise EOFError(f"the file ended after {at + len(part)} of {self._length} bytes")
            self._length = at + len(part)
        return part

    def _deliver(self, part: bytes, at: int) -> None:
        """Sends the bytes of a part that the control plane has not received yet."""
        if self._failures:
            self._find()
        if not at <= self._received <= at + len(part):
            raise Unreachable(f"unexpected upload offset {self._received}; expected {at}")
        missing = part[self._received - at :]
        tells_length = self._length is not None and not self._knows_length
        if not missing and not tells_length:
            return
        headers: dict[str, str | int] = {
            "Content-Type": BYTES,
            "Content-Length": len(missing),
            "Upload-Offset": self._received,
        }
        if self._length is not None and tells_length:
            headers["Upload-Length"] = self._length
        answer = self._ask("PATCH", f"/uploads/{self._id}", headers, self._pieces(missing))
        self._received = int(answer["upload-offset"])
        self._knows_length = self._length is not None

    def _pieces(self, missing: bytes) -> Iterator[bytes]:
        for begin in range(0, len(missing), PIECE_BYTES):
            piece = missing[begin : begin + PIECE_BYTES]
            yield piece
            if self._listener:
                sent = self._received + begin + len(piece)
                self._listener(Progress(sent, self._length, self._id))

    def _find(self) -> None:
        """Fetches the upload's offset. Progress resets the failure count."""
        upload = self._api.get_upload(self._id)
        if upload["received"] > self._received:
            self._failures = 0
        self._received = upload["received"]
        self._knows_length = upload.get("length") is not None

    def _ask(
        self, method: str, path: str, headers: Values, body: Body | None = None
    ) -> dict[str, str]:
        headers = {"Tus-Resumable": "1.0.0", **headers}
        with self._api._send(method, path, None, headers, body, FILES_S) as response:
            return {name.lower(): value for name, value in response.headers.items()}

    def _persist(self, step: Callable[[], Done]) -> Done:
        """Runs a step, retrying transient errors with backoff."""
        while True:
            try:
                done = step()
                self._failures = 0
                return done
            except (ApiError, Unreachable) as error:
                if self._failures == len(RETRY_S) or not is_passing(error):
                    if isinstance(error, Unreachable):
                        error.upload = self._id or None
                    raise
                pause = getattr(error, "retry_after", None) or 0
                time.sleep(max(pause, RETRY_S[self._failures]))
                self._failures += 1


def is_passing(error: ApiError | Unreachable) -> bool:
    """Returns whether an error is transient, so that a retry may succeed."""
    if isinstance(error, Unreachable) or error.retry_after:
        return True
    return error.status in (502, 503, 504) or error.code == "UPLOAD_OFFSET"


def read(source: BinaryIO, most: int) -> bytes:
    """Reads `most` bytes, or all that remain. A single read may return fewer."""
    parts, missing = list[bytes](), most
    while missing and (part := source.read(min(missing, PART_BYTES))):
        parts.append(part)
        missing -= len(part)
    return b"".join(parts)
