"""Builds API requests and parses their responses."""

import json
from collections.abc import Generator, Mapping
from http.client import HTTPException, HTTPResponse
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from .errors import Unreachable
from .forms import Form
from .messages import Message, messages
from .pages import Pages
from .transport import Body, Transport

Values = Mapping[str, str | int | bool | None]

STREAM_S = 60.0
"""Read timeout for event streams, which send a keep-alive every 15 seconds."""

FILES_S = 300.0
"""Timeout for uploads. The server hashes and scans large files before it responds."""


class Answer(dict[str, Any]):
    """A JSON response with its ETag."""

    etag: str | None = None


def etag(answer: object) -> str:
    """Returns the ETag of a response, for use as `if_match` or `if_none_match`."""
    if isinstance(answer, Answer) and answer.etag:
        return answer.etag
    raise ValueError("this value has no ETag; fetch the resource by itself, as get_file does")


class Calls:
    """Connection settings and request helpers."""

    def __init__(self, url: str, key: str | None = None, *, timeout: float = 30.0) -> None:
        """Creates a client.

        - `url`: base URL of the control plane, such as "https://control.example.com"
        - `key`: API key
        - `timeout`: seconds without a response before `Unreachable` is raised
        """
        if urlsplit(url).scheme not in ("http", "https"):
            raise ValueError(f"invalid URL {url!r}; it must start with https:// or http://")
        self._home = f"{url.rstrip('/')}/api/v1"
        self._key = key
        self._timeout = timeout
        self._transport = Transport()

    def _send(
        self,
        method: str,
        path: str,
        query: Values | None = None,
        headers: Values | None = None,
        body: Body | None = None,
        least: float = 0.0,
    ) -> HTTPResponse:
        """Sends a request. `least` is the minimum timeout, in seconds."""
        asked = urlencode(written(query))
        said = written(headers)
        if self._key:
            said["X-API-Key"] = self._key
        url = f"{self._home}{path}{'?' if asked else ''}{asked}"
        return self._transport.send(method, url, said, body, max(self._timeout, least))

    def _open(
        self,
        method: str,
        path: str,
        *,
        query: Values | None = None,
        headers: Values | None = None,
        body: object = None,
    ) -> HTTPResponse:
        """Sends a request and returns the response as a stream."""
        said = dict(headers or {})
        if isinstance(body, Form):
            said["Content-Type"] = body.content_type
            return self._send(method, path, query, said, body.written(), FILES_S)
        if body is None:
            return self._send(method, path, query, said)
        said["Content-Type"] = "text/plain" if isinstance(body, str) else "application/json"
        text = body if isinstance(body, str) else json.dumps(body)
        return self._send(method, path, query, said, text.encode())

    def _call(self, method: str, path: str, **takes: Any) -> Any:
        """Sends a request and parses the JSON response."""
        response = self._open(method, path, **takes)
        try:
            with response:
                answer = json.loads(response.read()) if response.status != 204 else None
        except (OSError, HTTPException, ValueError) as error:
            raise Unreachable(error) from error
        if isinstance(answer, dict):
            answer = Answer(answer)
            answer.etag = response.headers.get("etag")
        return answer

    def _list(self, method: str, path: str, *, query: Values | None = None) -> Pages[Any]:
        """Returns a lazy iterator over a paginated list."""
        takes = dict(query or {})

        def ask(cursor: str | None) -> Any:
            # The list of events goes on from one of the two.
            first = {} if cursor is None else {"cursor": cursor, "after": None}
            return self._call(method, path, query={**takes, **first})

        return Pages(ask)

    def _listen(
        self, method: str, path: str, *, query: Values | None = None, headers: Values | None = None
    ) -> Generator[Message, None, None]:
        """Opens a stream of server-sent events."""
        response = self._send(method, path, query, headers, least=STREAM_S)

        def heard() -> Generator[Message, None, None]:
            with response:
                try:
                    yield from messages(iter(lambda: response.read1(1 << 16), b""))
                except (OSError, HTTPException) as error:
                    raise Unreachable(error) from error

        return heard()


def quoted(text: str) -> str:
    """Percent-encodes one path segment."""
    return quote(text, safe="")


def written(values: Values | None) -> dict[str, str]:
    """Omits None values and formats the rest as in JSON: "true", not "True"."""
    said = {name: it for name, it in (values or {}).items() if it is not None}
    return {name: json.dumps(it) if isinstance(it, bool) else str(it) for name, it in said.items()}
