"""The baseline server: `GET /N` returns N bytes, and `PUT /0` discards its body."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT = 8000


class Server(ThreadingHTTPServer):
    # A full backlog would delay the baseline by a SYN retransmission.
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        size = int(self.path.removeprefix("/"))
        self.send_response_only(200)
        self.send_header("Content-Length", str(size))
        self.end_headers()
        self.wfile.write(bytes(size))

    def do_PUT(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()
