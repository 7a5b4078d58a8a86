"""Multipart forms with files (`multipart/form-data`, RFC 7578)."""

import secrets
from collections.abc import Iterable, Iterator
from typing import BinaryIO, NamedTuple

CHUNK_BYTES = 1 << 18


class FormFile(NamedTuple):
    """A file in a form."""

    name: str
    content: bytes | BinaryIO
    """File content. A stream is read once, while the request is sent."""
    content_type: str | None = None


class Form:
    """A multipart form. Fields are sent in the order given.

    Example: `Form(vault="photos", tag=["summer", "sea"], file=FormFile("cat.jpg", content))`
    """

    def __init__(self, **fields: str | int | FormFile | Iterable[str | FormFile]) -> None:
        self._fields = [
            (name, value)
            for name, values in fields.items()
            for value in ([values] if isinstance(values, str | int | FormFile) else values)
        ]
        self._boundary = secrets.token_hex(16)

    @property
    def content_type(self) -> str:
        return f"multipart/form-data; boundary={self._boundary}"

    def encode(self) -> bytes | Iterator[bytes]:
        """Returns the encoded body: bytes, or an iterator if any file is a stream."""
        files = [value for _, value in self._fields if isinstance(value, FormFile)]
        in_memory = all(isinstance(file.content, bytes) for file in files)
        return b"".join(self._chunks()) if in_memory else self._chunks()

    written = encode
    """Deprecated alias of `encode`."""

    def _chunks(self) -> Iterator[bytes]:
        for name, value in self._fields:
            head = (
                f'--{self._boundary}\r\nContent-Disposition: form-data; name="{escape_name(name)}"'
            )
            if not isinstance(value, FormFile):
                yield f"{head}\r\n\r\n{value}\r\n".encode()
                continue
            head += f'; filename="{escape_name(value.name)}"'
            if value.content_type:
                head += f"\r\nContent-Type: {escape_name(value.content_type)}"
            yield f"{head}\r\n\r\n".encode()
            if isinstance(value.content, bytes):
                yield value.content
            else:
                while chunk := value.content.read(CHUNK_BYTES):
                    yield chunk
            yield b"\r\n"
        yield f"--{self._boundary}--\r\n".encode()


def escape_name(text: str) -> str:
    """Escapes a quoted field or file name according to the HTML standard."""
    return text.replace('"', "%22").replace("\r", "%0D").replace("\n", "%0A")
