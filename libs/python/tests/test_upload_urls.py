"""The address of a new upload URL."""

from unittest import TestCase
from unittest.mock import patch

from wcdn import Client

PATH = "/api/v1/upload-urls/token"


class UploadUrls(TestCase):
    def test_the_base_url_is_used_only_without_a_public_url(self) -> None:
        client = Client("http://127.0.0.1/wcdn/")
        public = f"https://control.example{PATH}"
        for url, expected in [(public, public), (None, f"http://127.0.0.1/wcdn{PATH}")]:
            with patch.object(client, "_call", return_value={"path": PATH, "url": url}):
                created = client.create_upload_url({"vault": "v", "name": "n", "maxBytes": 1})
            self.assertEqual(created.get("url"), expected)
