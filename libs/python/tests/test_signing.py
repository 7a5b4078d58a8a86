"""What the signing functions accept as a file or a folder."""

from typing import Any
from unittest import TestCase
from unittest.mock import patch

from wcdn import Client, sign_file_offline, sign_folder_offline
from wcdn.generated.schemas import LinkSecret

SECRET: LinkSecret = {"secret": "ab" * 32, "number": 1}


class Signing(TestCase):
    def setUp(self) -> None:
        self.client = Client("http://127.0.0.1")
        self.create_link = self.enterContext(patch.object(self.client, "create_link"))

    def test_a_missing_empty_or_folder_path_is_not_a_file(self) -> None:
        paths: list[Any] = [None, "", "/", "users/", "users//a", "/a", "a/../b", 7]
        for path in paths:
            with self.subTest(path):
                with self.assertRaisesRegex(ValueError, "^path "):
                    self.client.sign_file({"vault": "v", "path": path})
                with self.assertRaisesRegex(ValueError, "^path "):
                    sign_file_offline(SECRET, "v", path)
        self.create_link.assert_not_called()

    def test_a_folder_needs_a_trailing_slash_or_the_choice_of_the_whole_vault(self) -> None:
        cases: list[tuple[Any, Any]] = [(None, "false"), ("users/", True)]
        cases += [(path, False) for path in (None, "", "/", "users", "users//")]
        for path, whole in cases:
            with self.subTest((path, whole)):
                with self.assertRaisesRegex(ValueError, "path "):
                    self.client.sign_folder({"vault": "v", "path": path, "wholeVault": whole})
                with self.assertRaisesRegex(ValueError, "path "):
                    sign_folder_offline(SECRET, "v", path, whole_vault=whole)
        self.create_link.assert_not_called()

    def test_an_empty_network_is_rejected(self) -> None:
        with self.assertRaisesRegex(ValueError, "^network "):
            self.client.sign_file({"vault": "v", "path": "a", "network": ""})

    def test_invalid_image_options_are_rejected(self) -> None:
        images: list[Any] = [
            {"width": 0},
            {"height": 1.5},
            {"fit": ""},
            {"width": 64, "fit": "cover"},
            {"format": "gif"},
            {"w": 1},
        ]
        for image in images:
            with self.subTest(image), self.assertRaisesRegex(ValueError, r"^image\."):
                sign_file_offline(SECRET, "v", "a", image=image)
