"""Builds API requests and parses their responses."""

import json
from collections.abc import Generator, Mapping
from http.client import HTTPException, HTTPResponse
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from ._compat import deprecated_keyword
from .errors import Unreachable
from .forms import Form
from .messages import Message, messages
from .pages import Pages
from .transport import Body, Transport

Params = Mapping[str, str | int | bool | None]

STREAM_TIMEOUT_S = 60.0
"""Read timeout for event streams, which send a keep-alive every 15 seconds."""

UPLOAD_TIMEOUT_S = 300.0
"""Timeout for uploads. The server hashes and scans large files before it responds."""


class JsonResponse(dict[str, Any]):
    """A JSON response with its ETag."""

    etag: str | None = None


Answer = JsonResponse
"""Deprecated alias of `JsonResponse`."""


@deprecated_keyword("answer", use="response")
def etag(response: object) -> str:
    """Returns the ETag of a response, for use as `if_match` or `if_none_match`."""
    if isinstance(response, JsonResponse) and response.etag:
        return response.etag
    raise ValueError("this value has no ETag; fetch the resource by itself, as get_file does")


class BaseClient:
    """Connection settings and request helpers."""

    def __init__(self, url: str, key: str | None = None, *, timeout: float = 30.0) -> None:
        """Creates a client.

        - `url`: base URL of the control plane, such as "https://control.example.com"
        - `key`: API key
        - `timeout`: seconds without a response before `Unreachable` is raised
        """
        if urlsplit(url).scheme not in ("http", "https"):
            raise ValueError(f"invalid URL {url!r}; it must start with https:// or http://")
        self._base_url = f"{url.rstrip('/')}/api/v1"
        self._key = key
        self._timeout = timeout
        self._transport = Transport()

    def _send(
        self,
        method: str,
        path: str,
        query: Params | None = None,
        headers: Params | None = None,
        body: Body | None = None,
        min_timeout: float = 0.0,
    ) -> HTTPResponse:
        """Sends a request. `min_timeout` is the minimum timeout, in seconds."""
        query_string = urlencode(format_params(query))
        request_headers = format_params(headers)
        if self._key:
            request_headers["X-API-Key"] = self._key
        url = f"{self._base_url}{path}{'?' if query_string else ''}{query_string}"
        return self._transport.send(
            method, url, request_headers, body, max(self._timeout, min_timeout)
        )

    def _open(
        self,
        method: str,
        path: str,
        *,
        query: Params | None = None,
        headers: Params | None = None,
        body: object = None,
        min_timeout: float = 0.0,
    ) -> HTTPResponse:
        """Sends a request and returns the response as a stream."""
        request_headers = dict(headers or {})
        if isinstance(body, Form):
            request_headers["Content-Type"] = body.content_type
            return self._send(method, path, query, request_headers, body.encode(), UPLOAD_TIMEOUT_S)
        if body is None:
            return self._send(method, path, query, request_headers, min_timeout=min_timeout)
        request_headers["Content-Type"] = (
            "text/plain" if isinstance(body, str) else "application/json"
        )
        text = body if isinstance(body, str) else json.dumps(body)
        return self._send(method, path, query, request_headers, text.encode(), min_timeout)

    def _call(self, method: str, path: str, **options: Any) -> Any:
        """Sends a request and parses the JSON response."""
        response = self._open(method, path, **options)
        try:
            with response:
                result = json.loads(response.read()) if response.status != 204 else None
        except (OSError, HTTPException, ValueError) as error:
            raise Unreachable(error) from error
        if isinstance(result, dict):
            result = JsonResponse(result)
            result.etag = response.headers.get("etag")
        return result

    def _list(self, method: str, path: str, *, query: Params | None = None) -> Pages[Any]:
        """Returns a lazy iterator over a paginated list."""
        params = dict(query or {})

        def fetch_page(cursor: str | None) -> Any:
            # The event list accepts either `cursor` or `after`, but not both.
            position = {} if cursor is None else {"cursor": cursor, "after": None}
            return self._call(method, path, query={**params, **position})

        return Pages(fetch_page)

    def _stream_events(
        self, method: str, path: str, *, query: Params | None = None, headers: Params | None = None
    ) -> Generator[Message, None, None]:
        """Opens a stream of server-sent events."""
        response = self._send(method, path, query, headers, min_timeout=STREAM_TIMEOUT_S)

        def read_events() -> Generator[Message, None, None]:
            with response:
                try:
                    yield from messages(iter(lambda: response.read1(1 << 16), b""))
                except (OSError, HTTPException) as error:
                    raise Unreachable(error) from error

        return read_events()


Calls = BaseClient
"""Deprecated alias of `BaseClient`."""


def quote_segment(text: str | int | None) -> str:
    """Percent-encodes one path segment. Rejects a value that would address another resource."""
    if text is None or text == "":
        raise ValueError(f"a path parameter is {text!r}; pass a name or an ID")
    return quote(str(text), safe="")


def format_params(values: Params | None) -> dict[str, str]:
    """Omits None values and formats the rest as in JSON: "true", not "True"."""
    present = {name: value for name, value in (values or {}).items() if value is not None}
    return {
        name: json.dumps(value) if isinstance(value, bool) else str(value)
        for name, value in present.items()
    }
