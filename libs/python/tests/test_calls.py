"""Path parameters of API calls."""

from typing import cast
from unittest import TestCase
from unittest.mock import patch

from wcdn import Client


class PathParameters(TestCase):
    def test_a_missing_or_empty_one_is_rejected_before_any_request(self) -> None:
        client = Client("http://127.0.0.1")
        with patch.object(client, "_send") as send:
            for vault in (None, ""):
                with self.assertRaisesRegex(ValueError, "pass a name or an ID"):
                    client.delete_vault(cast(str, vault))
            send.assert_not_called()
