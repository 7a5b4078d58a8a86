"""The kinds of content that `upload` accepts."""

from io import StringIO
from typing import cast
from unittest import TestCase
from unittest.mock import patch

from wcdn import ApiError, Client
from wcdn.generated.schemas import Risk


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

    def test_a_single_file_is_allowed_only_once_the_control_plane_reports_its_risk(self) -> None:
        client = Client("http://127.0.0.1")
        risk = Risk(kind="sensitive-file", subject="", message="", field="allow", value="id_rsa")
        responses = [ApiError(409, "RISKS_NOT_ACCEPTED", "", risks=(risk,)), {"files": [{}]}]
        with patch.object(client, "upload_files", side_effect=responses) as post:
            client.upload("v", b"abc", "id_rsa")
        first, second = (call.args[0].encode() for call in post.call_args_list)
        self.assertNotIn(b"allow", first)
        self.assertRegex(second, rb'(?s)name="allow"\s+id_rsa.*filename="id_rsa"\s+abc')
