"""Polling after the control plane's own deadline."""

from typing import cast
from unittest import TestCase
from unittest.mock import patch

from wcdn import ApiError, Client, Unreachable
from wcdn.generated.schemas import File


def file(status: str, served: tuple[str, ...] = ("eu", "us")) -> File:
    regions = {"urls": {"eu": "", "us": ""}, "served": list(served)}
    return cast(File, {"id": "fil_1", "vault": "v", "name": "n", "status": status, **regions})


class Wait(TestCase):
    def test_polling_continues_through_transient_errors_only(self) -> None:
        client = Client("http://127.0.0.1")
        busy, denied = ApiError(503, "STORE_FAILED", ""), ApiError(403, "SCOPE_MISSING", "")
        responses = [file("storing"), Unreachable("reset"), busy, file("certified"), denied]
        with (
            patch("time.sleep"),
            patch.object(
                client, "upload_files", return_value={"files": [file("received")]}
            ) as post,
            patch.object(client, "get_file", side_effect=responses),
        ):
            self.assertEqual(client.upload("v", b"x", "n", wait=600)["status"], "certified")
            self.assertEqual(post.call_args.kwargs, {"wait": "25000ms"})
            self.assertRaises(ApiError, client.wait_for_file, file("received"))

    def test_polling_continues_until_every_region_serves_the_file(self) -> None:
        client = Client("http://127.0.0.1")
        responses = [file("certified", ("eu",)), file("certified")]
        with (
            patch("time.sleep"),
            patch.object(client, "upload_files", return_value={"files": [file("certified", ())]}),
            patch.object(client, "get_file", side_effect=responses),
        ):
            self.assertEqual(client.upload("v", b"x", "n", wait=600)["served"], ["eu", "us"])
