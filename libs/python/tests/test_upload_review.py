"""The review of a single file, whether it is sent as a form or as a resumable upload."""

from io import BytesIO
from unittest import TestCase
from unittest.mock import patch

from wcdn import ApiError, Client
from wcdn.client import MAX_FORM_BYTES
from wcdn.generated.schemas import Risk

RISK = Risk(kind="sensitive-file", subject=".env", message="", field="allow", value=".env")
LARGE = bytes(MAX_FORM_BYTES + 1)


class Pipe(BytesIO):
    def seekable(self) -> bool:
        return False


class UploadReview(TestCase):
    def setUp(self) -> None:
        self.client = Client("http://127.0.0.1")
        self.post = self.enterContext(patch.object(self.client, "upload_files"))
        self.review = self.enterContext(patch.object(self.client, "review_upload"))
        self.begin = self.enterContext(patch("wcdn.client.Upload")).return_value.begin

    def test_a_small_risky_file_is_sent_again_only_by_the_caller(self) -> None:
        refusal = ApiError(409, "RISKS_NOT_ACCEPTED", "", risks=(RISK,))
        self.post.side_effect = [refusal, {"files": [{}]}]
        stream = BytesIO(b"abc")
        self.assertRaises(ApiError, self.client.upload, "v", stream, ".env")
        self.client.upload("v", stream, ".env", allow=".env", accept=["unsupported-rule"])
        first, second = (call.args[0].encode() for call in self.post.call_args_list)
        self.assertNotRegex(first, b"allow|accept")
        self.assertRegex(second, rb'(?s)"allow"\s+\.env.*"accept"\s+unsupported-rule.*"\s+abc')

    def test_a_resumable_upload_starts_only_after_its_review(self) -> None:
        self.review.return_value = {"review": {"risks": [RISK], "skipped": []}}
        for stream in (BytesIO(LARGE), Pipe(b"abc")):
            with self.assertRaisesRegex(ApiError, 'RISKS_NOT_ACCEPTED.*add ".env"') as raised:
                self.client.upload("v", stream, ".env")
            self.assertEqual((raised.exception.risks, stream.tell()), ((RISK,), 0))
        self.begin.assert_not_called()

        self.review.return_value = {"review": {"risks": [], "skipped": []}}
        self.client.upload("v", LARGE, ".env", allow=[".env"])
        files = [{"name": ".env", "size": len(LARGE)}]
        expected = {"vault": "v", "files": files, "allow": [".env"], "accept": []}
        self.review.assert_called_with(expected)
        self.begin.assert_called_once()

    def test_a_resumable_upload_of_a_system_file_needs_allow(self) -> None:
        name = "a/Thumbs.db"
        self.review.return_value = {"review": {"risks": [], "skipped": [name]}}
        for stream in (BytesIO(LARGE), Pipe(b"abc")):
            with self.assertRaisesRegex(ApiError, f'RISKS_NOT_ACCEPTED.*add "{name}"'):
                self.client.upload("v", stream, name, allow=["b"])
        self.begin.assert_not_called()
        for path in (name, "a/"):
            self.client.upload("v", LARGE, name, allow=[path])
        self.assertEqual(self.begin.call_count, 2)

    def test_a_resumable_upload_skips_the_review_only_if_it_is_not_offered(self) -> None:
        self.review.side_effect = ApiError(500, "INTERNAL", "")
        self.assertRaises(ApiError, self.client.upload, "v", LARGE, "n")
        self.begin.assert_not_called()
        for status, code in [(404, "PATH_UNKNOWN"), (403, "SCOPE_MISSING")]:
            self.review.side_effect = ApiError(status, code, "")
            self.client.upload("v", LARGE, "n")
        self.assertEqual(self.begin.call_count, 2)

    def test_a_streamed_rule_file_is_sent_as_a_form(self) -> None:
        self.post.return_value = {"files": [{}]}
        self.client.upload("v", Pipe(b"/a /b"), "_redirects")
        self.assertIn(b"/a /b", self.post.call_args.args[0].encode())
