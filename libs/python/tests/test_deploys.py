"""Choosing the files of a deploy, and deciding whether to publish it."""

from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase
from unittest.mock import Mock

from wcdn import ApiError, Client, DeployFailed
from wcdn.deploys import BATCH_BYTES, Content, Deployment, batches, collect


class Deploys(TestCase):
    def test_hidden_files_are_skipped_and_links_stay_inside_the_folder(self) -> None:
        home = Path(self.enterContext(TemporaryDirectory()))
        root, kept = home / "dist", [".well-known/a", "a/b.js", "index.html"]
        for path in [*kept, ".env", "a/.git/config", ".well-known/.b", "../private"]:
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).touch()
        (root / "link.html").symlink_to("index.html")
        self.assertEqual(list(collect(root)), [*kept, "link.html"])
        (root / "outside").symlink_to(home / "private")
        self.assertRaisesRegex(ValueError, "outside is not a file inside", collect, root)
        self.assertRaises(FileNotFoundError, collect, home / "build")
        self.assertEqual(list(collect({".env": b"", "./a": b""})), ["./a"])
        self.assertRaisesRegex(TypeError, "pass bytes or a Path", collect, {"a": "text"})

    def test_a_deploy_does_not_go_live_because_the_branch_is_empty(self) -> None:
        with self.assertRaisesRegex(ValueError, "branch is empty"):
            Client("http://127.0.0.1").deploy("blog", {"index.html": b""}, branch="")

    def test_small_files_share_a_request(self) -> None:
        files: dict[str, Content] = {str(n): b"x" for n in range(60)}
        files |= {"large": bytes(BATCH_BYTES + 1), "last": b""}
        self.assertEqual([len(batch) for batch in batches(files)], [50, 10, 1, 1])

    def test_a_deploy_that_is_not_ready_is_not_published(self) -> None:
        base = {"id": "d1", "site": "blog", "files": 1, "missingFiles": 0, "storingFiles": 0}
        states: list[tuple[dict[str, object], str]] = [
            ({"state": "failed", "problem": "the wallet is empty"}, "the wallet is empty"),
            ({"state": "uploading", "missingFiles": 1}, "changed or were deleted"),
            ({"state": "uploading", "storingFiles": 1}, "still being stored"),
        ]
        for state, reason in states:
            api = Mock()
            api.get_site.return_value = {"vaultId": "v1"}
            api.create_deploy.return_value = {"id": "d1", "missing": []}
            api.get_deploy.return_value = base | state
            with self.assertRaisesRegex(DeployFailed, reason):
                Deployment(api, "blog", None).run({"index.html": b"hello"}, None, False, 0)
            api.publish_deploy.assert_not_called()

    def test_an_instant_deploy_waits_only_if_it_is_not_ready(self) -> None:
        def deploy(*responses: object) -> Mock:
            api = Mock()
            api.get_site.return_value = {"vaultId": "v1"}
            api.create_deploy.return_value = {"id": "d1", "missing": []}
            counts = {"files": 0, "missingFiles": 0, "storingFiles": 0}
            api.get_deploy.return_value = {"state": "ready", **counts}
            api.publish_deploy.side_effect = responses
            Deployment(api, "blog", None).run({}, None, False, 0, instant=True)
            return api

        deploy({}).get_deploy.assert_not_called()
        deploy(ApiError(409, "DEPLOY_NOT_READY", ""), {}).get_deploy.assert_called_once()
        self.assertRaises(ApiError, deploy, ApiError(409, "DEPLOY_CONFLICT", ""))

    def test_ignored_files_and_host_configs_are_skipped(self) -> None:
        texts = {
            ".assetsignore": "_*\n/a/**/*.map\ntmp/",
            "ws-resources.json": '{"ignore": ["/private/*"]}',
            "netlify.toml": "# Basic-Auth = 'a:b'\nquery = {role = ':role'}",
            "_headers": "/*",
            "_worker.js/a": "",
            "a/b/c.map": "",
            "b/tmp/c": "",
            "private/a/b": "",
            "b/a/c.map": "",
            "tmp": "",
        }
        files = {path: text.encode() for path, text in texts.items()}
        api = Mock()
        api.get_site.return_value = {"vaultId": "v1"}
        api.create_deploy.return_value = {"id": "d1", "missing": [], "warnings": ["line 1"]}
        api.publish_deploy.return_value = {}
        for allow in ([], ["server"]):
            result = Deployment(api, "blog", None).run(files, None, False, 0, True, allow)
            body = api.create_deploy.call_args.args[1]
            self.assertEqual([file["path"] for file in body["files"]], ["b/a/c.map", "tmp"])
            self.assertEqual((body["headers"], body.get("allow")), ("/*", allow or None))
            self.assertEqual((len(result), len(result.warnings)), (3, 4))

    def test_a_deploy_fails_if_a_restriction_would_be_lost(self) -> None:
        api = Mock()
        for path, text in [
            ["_headers.txt", "/*\n Basic-Auth: a:b"],
            ["a/_redirects", "/* /a 200! Role=admin"],
            ["netlify.toml", "signed = 'KEY'"],
            ["vercel.json", '{"key": "Basic-Auth"}'],
            ["ws-resources.json", '{"ignore": ['],
            [".assetsignore", "!a"],
        ]:
            for encoding in ("utf-8", "utf-16", "utf-16-be"):
                with self.assertRaisesRegex(ValueError, path):
                    Deployment(api, "blog", None).run({path: text.encode(encoding)}, None, False, 0)
        self.assertEqual(api.mock_calls, [])

    def test_basic_auth_rules_go_only_to_a_control_plane_that_enforces_them(self) -> None:
        api, headers = Mock(), "/*\n Basic-Auth: a:b"
        files = {"_headers": headers.encode()}
        api.get_site.return_value = {"vaultId": "v1"}
        with self.assertRaisesRegex(ValueError, "cannot enforce"):
            Deployment(api, "blog", None).run(files, None, False, 0)
        api.create_deploy.assert_not_called()

        api.get_site.return_value = {"vaultId": "v1", "protection": "none"}
        api.create_deploy.return_value = {"id": "d1", "missing": []}
        api.publish_deploy.return_value = {}
        Deployment(api, "blog", None).run(files, None, False, 0, instant=True)
        body = api.create_deploy.call_args.args[1]
        self.assertEqual((body["files"], body["headers"]), ([], headers))
