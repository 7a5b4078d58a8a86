"""HTTP transport based on the standard library. It honours the proxy environment variables."""

import ssl
from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any
from urllib.request import HTTPHandler, HTTPSHandler, OpenerDirector, ProxyHandler, Request

from .errors import ApiError, Unreachable

Body = bytes | Iterable[bytes]


class Transport:
    """Thread-safe request sender. It does not follow redirects, which could leak the API key."""

    def __init__(self) -> None:
        self._opener = OpenerDirector()
        self._opener.addheaders = [("User-Agent", "wcdn-python")]
        for handler in (ProxyHandler(), _Http(), _Https()):
            self._opener.add_handler(handler)

    def send(
        self, method: str, url: str, headers: Mapping[str, str], body: Body | None, timeout: float
    ) -> HTTPResponse:
        """Returns the response as soon as its headers arrive.

        Raises `ApiError` for an error response, and `Unreachable` if there is no response.
        """
        made = body if body is None or isinstance(body, bytes) else _made(body)
        request = Request(url, made, dict(headers), method=method)
        try:
            response: HTTPResponse = self._opener.open(request, timeout=timeout)
            if 200 <= response.status < 300:
                return response
            with response:
                refused = ApiError.of(response)
        except _NotMade as failed:
            raise failed.why from None
        except (OSError, HTTPException) as error:
            raise Unreachable(getattr(error, "reason", error)) from error
        raise refused


class _NotMade(Exception):
    """Wraps an error from reading the request body, so it is not mistaken for a network error."""

    def __init__(self, why: OSError) -> None:
        super().__init__(why)
        self.why = why


def _made(body: Iterable[bytes]) -> Iterator[bytes]:
    try:
        yield from body
    except OSError as error:
        raise _NotMade(error) from error


class _Hearing(HTTPConnection):
    """Reads a response that arrives before the whole body is sent, such as a proxy's 413."""

    def endheaders(self, message_body: Any = None, *, encode_chunked: bool = False) -> None:
        try:
            super().endheaders(message_body, encode_chunked=encode_chunked)
        except (BrokenPipeError, ConnectionResetError):
            if self.sock is None:
                raise
        except BaseException:
            # Whoever was told half of it would wait for the rest.
            self.close()
            raise


class _HearingSecurely(_Hearing, HTTPSConnection):
    pass


class _Http(HTTPHandler):
    def http_open(self, req: Request) -> HTTPResponse:
        return self.do_open(_Hearing, req)


class _Https(HTTPSHandler):
    @cached_property
    def trust(self) -> ssl.SSLContext:
        """Cached, because loading the CA certificates takes longer than most requests."""
        return ssl.create_default_context()

    def https_open(self, req: Request) -> HTTPResponse:
        return self.do_open(_HearingSecurely, req, context=self.trust)
