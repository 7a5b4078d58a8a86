"""Timeouts of resumable uploads."""

from io import BytesIO
from unittest import TestCase
from unittest.mock import patch

from wcdn import Client
from wcdn.calls import UPLOAD_TIMEOUT_S
from wcdn.uploads import Upload


class Timeouts(TestCase):
    def test_resuming_waits_as_long_as_the_last_request_does(self) -> None:
        client = Client("http://127.0.0.1")
        with patch.object(client._transport, "send") as send:
            send.return_value.read.return_value = b'{"received": 1, "length": 1}'
            Upload(client, BytesIO(b"a"), 1, None).resume("id")
        self.assertEqual(send.call_args.args[-1], UPLOAD_TIMEOUT_S)
