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
        for handler in (ProxyHandler(), _HttpHandler(), _HttpsHandler()):
            self._opener.add_handler(handler)

    def send(
        self, method: str, url: str, headers: Mapping[str, str], body: Body | None, timeout: float
    ) -> HTTPResponse:
        """Returns the response as soon as its headers arrive.

        Raises `ApiError` for an error response, and `Unreachable` if there is no response.
        """
        data = body if body is None or isinstance(body, bytes) else _wrap_read_errors(body)
        request = Request(url, data, dict(headers), method=method)
        try:
            response: HTTPResponse = self._opener.open(request, timeout=timeout)
            if 200 <= response.status < 300:
                return response
            with response:
                api_error = ApiError.from_response(response)
        except _BodyReadError as read_error:
            raise read_error.cause from None
        except (OSError, HTTPException) as error:
            raise Unreachable(getattr(error, "reason", error)) from error
        raise api_error


class _BodyReadError(Exception):
    """Wraps an error from reading the request body, so it is not mistaken for a network error."""

    def __init__(self, cause: OSError) -> None:
        super().__init__(cause)
        self.cause = cause


def _wrap_read_errors(body: Iterable[bytes]) -> Iterator[bytes]:
    try:
        yield from body
    except OSError as error:
        raise _BodyReadError(error) from error


class _EarlyResponseConnection(HTTPConnection):
    """Reads a response that arrives before the whole body is sent, such as a proxy's 413."""

    def endheaders(self, message_body: Any = None, *, encode_chunked: bool = False) -> None:
        try:
            super().endheaders(message_body, encode_chunked=encode_chunked)
        except (BrokenPipeError, ConnectionResetError):
            if self.sock is None:
                raise
        except BaseException:
            # Close the connection, or the server would wait for the rest of the body.
            self.close()
            raise


class _EarlyResponseHttpsConnection(_EarlyResponseConnection, HTTPSConnection):
    pass


class _HttpHandler(HTTPHandler):
    def http_open(self, req: Request) -> HTTPResponse:
        return self.do_open(_EarlyResponseConnection, req)


class _HttpsHandler(HTTPSHandler):
    @cached_property
    def ssl_context(self) -> ssl.SSLContext:
        """Cached, because loading the CA certificates takes longer than most requests."""
        return ssl.create_default_context()

    def https_open(self, req: Request) -> HTTPResponse:
        return self.do_open(_EarlyResponseHttpsConnection, req, context=self.ssl_context)
