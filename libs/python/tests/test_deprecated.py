"""Deprecated names keep working."""

from typing import Any
from unittest import TestCase
from unittest.mock import Mock

from wcdn import ApiError, Form, Pages, etag
from wcdn.calls import Answer


class DeprecatedNames(TestCase):
    def test_methods(self) -> None:
        form = Form(vault="v")
        self.assertEqual(form.written(), form.encode())
        response = Mock(status=502, reason="Bad Gateway", headers={}, read=lambda: b"")
        self.assertEqual(ApiError.of(response).code, "HTTP_502")

    def test_keyword_arguments(self) -> None:
        response = Answer()
        response.etag = '"1"'
        arguments: dict[str, Any] = {"answer": response}
        self.assertEqual(etag(**arguments), '"1"')
        arguments = {"ask": lambda cursor: {"items": [1]}}
        self.assertEqual(list(Pages[int](**arguments)), [1])
