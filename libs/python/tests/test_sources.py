"""The kinds of content that `upload` accepts."""

from io import StringIO
from typing import cast
from unittest import TestCase
from unittest.mock import patch

from wcdn import Client


class Sources(TestCase):
    def test_unsupported_sources_are_rejected_before_any_request(self) -> None:
        client = Client("http://127.0.0.1")
        with patch.object(client, "_send") as send:
            for source in (StringIO("text"), iter([b"x"]), {"a": 1}, None):
                with self.assertRaisesRegex(TypeError, "a path, bytes or a binary stream"):
                    client.upload("v", cast(bytes, source), "n")
            send.assert_not_called()

    def test_buffers_are_uploaded_as_bytes(self) -> None:
        client = Client("http://127.0.0.1")
        with patch.object(client, "upload_files", return_value={"files": [{}]}) as post:
            for source in (bytearray(b"abc"), memoryview(b"abc")):
                client.upload("v", cast(bytes, source), "n")
                self.assertIn(b"\r\n\r\nabc\r\n", post.call_args.args[0].encode())
