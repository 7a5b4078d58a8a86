"""Choosing the files of a deploy, and deciding whether to publish it."""

from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase
from unittest.mock import Mock

from wcdn import ApiError, Client, DeployFailed
from wcdn.deploys import BATCH_BYTES, Deployment, DeployOptions, batches
from wcdn.site_files import Content, Selection

DEFAULTS = DeployOptions()


def mock_api() -> Mock:
    """Returns a control plane that has every file, and finds no risk."""
    api = Mock()
    api.get_site.return_value = {"vaultId": "v1"}
    created = {"id": "d1", "site": "blog", "missing": [], "warnings": ["line 1"]}
    api.create_deploy.return_value = {**created, "review": {"accepted": []}}
    api.review_deploy.return_value = {"review": {"risks": [], "accepted": [], "skipped": []}}
    api.publish_deploy.return_value = {}
    return api


class Deploys(TestCase):
    def folder(self, *paths: str) -> Path:
        root = Path(self.enterContext(TemporaryDirectory())) / "dist"
        for path in paths:
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).touch()
        return root

    def test_hidden_files_are_skipped_and_links_inside_the_folder_are_followed(self) -> None:
        kept = [".well-known/a", "a/b.js", "index.html"]
        root = self.folder(*kept, ".env", "a/.git/config", ".well-known/.b")
        (root / "link.html").symlink_to("index.html")
        (root / "more").symlink_to("a")
        selection = Selection(root)
        self.assertEqual(list(selection.contents), [*kept, "link.html", "more/b.js"])
        self.assertEqual(selection.risks, [])
        (root / "a/loop").symlink_to(root)
        self.assertRaisesRegex(ValueError, "loop links to a folder that contains", Selection, root)
        (root / "a/broken").symlink_to("missing")
        self.assertRaisesRegex(ValueError, "broken is not a file", Selection, root)
        self.assertRaises(FileNotFoundError, Selection, root / "build")
        self.assertEqual(list(Selection({".env": b"", "./a": b""}).contents), ["./a"])
        self.assertEqual(list(Selection({"Ma\u0308rz": b""}).contents), ["M\u00e4rz"])
        self.assertRaisesRegex(TypeError, "pass bytes or a Path", Selection, {"a": "text"})

    def test_a_link_to_an_outside_or_hidden_file_stops_the_deploy_until_it_is_allowed(self) -> None:
        root = self.folder(".env", "a/b", "../shared/notes")
        links = {"a/notes": "../../shared/notes", "env.txt": ".env", "shared": "../shared"}
        for path, target in links.items():
            (root / path).symlink_to(target)
        api = mock_api()
        deployment = Deployment(api, "blog", None)
        with self.assertRaisesRegex(ApiError, 'RISKS_NOT_ACCEPTED.*add "env.txt"') as raised:
            deployment.run(root, DEFAULTS, 0)
        self.assertEqual(api.mock_calls, [])
        risks = list(raised.exception.risks)
        self.assertEqual([risk["value"] for risk in risks], list(links))
        self.assertEqual(deployment.review(root, DEFAULTS)["review"]["risks"], risks)

        options = DeployOptions(allow=["./a/", "env.txt", "shared"])
        self.assertEqual(deployment.run(root, options, 0, instant=True).review["accepted"], risks)
        paths = [file["path"] for file in api.create_deploy.call_args.args[1]["files"]]
        self.assertEqual(paths, ["a/b", "a/notes", "env.txt", "shared/notes"])

    def test_a_link_that_publishes_a_rule_or_configuration_file_is_a_risk(self) -> None:
        for name in ("_headers", "_redirects", "netlify.toml", ".assetsignore", "a/_headers"):
            root = self.folder(name)
            (root / "notes.txt").symlink_to(name)
            self.assertEqual([risk["value"] for risk in Selection(root).risks], ["notes.txt"])
        root = self.folder("a/_headers")
        (root / "_headers").symlink_to("a/_headers")
        selection = Selection(root)
        selection.review_links(["a/_headers"])
        self.assertEqual(selection.risks, [])

    def test_a_link_to_an_excluded_file_stops_the_deploy_until_it_is_allowed(self) -> None:
        root = self.folder("drafts/a", "drafts/b", "js/a.js", "js/a.map")
        for path, target in {"a.txt": "drafts/a", "lib": "js", "pub": "drafts"}.items():
            (root / path).symlink_to(target)
        api = mock_api()
        skipped = ["drafts/a", "drafts/b", "js/a.map", "lib/a.map"]
        api.review_deploy.side_effect = lambda *_: {
            "review": {"risks": [], "accepted": [], "skipped": skipped}
        }
        deployment = Deployment(api, "blog", None)
        with self.assertRaisesRegex(ApiError, "RISKS_NOT_ACCEPTED.*excluded") as raised:
            deployment.run(root, DEFAULTS, 0)
        api.create_deploy.assert_not_called()
        risks = list(raised.exception.risks)
        found = [(risk["kind"], risk["value"]) for risk in risks]
        self.assertEqual(found, [("outside-link", "a.txt"), ("outside-link", "pub")])
        self.assertEqual(deployment.review(root, DEFAULTS)["review"]["risks"], risks)

        options = DeployOptions(allow=["a.txt", "pub"])
        self.assertEqual(deployment.run(root, options, 0, instant=True).review["accepted"], risks)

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
            api = mock_api()
            api.get_deploy.return_value = base | state
            with self.assertRaisesRegex(DeployFailed, reason):
                Deployment(api, "blog", None).run({"index.html": b"hello"}, DEFAULTS, 0)
            api.publish_deploy.assert_not_called()

    def test_an_instant_deploy_waits_only_if_it_is_not_ready(self) -> None:
        def deploy(*responses: object) -> Mock:
            api = mock_api()
            counts = {"files": 0, "missingFiles": 0, "storingFiles": 0}
            api.get_deploy.return_value = {"state": "ready", **counts}
            api.publish_deploy.side_effect = responses
            Deployment(api, "blog", None).run({}, DEFAULTS, 0, instant=True)
            return api

        deploy({}).get_deploy.assert_not_called()
        deploy(ApiError(409, "DEPLOY_NOT_READY", ""), {}).get_deploy.assert_called_once()
        self.assertRaises(ApiError, deploy, ApiError(409, "DEPLOY_CONFLICT", ""))

    def test_an_overtaken_deploy_is_reported_even_if_it_lacks_files(self) -> None:
        api = mock_api()
        api.get_deploy.return_value = {"state": "overtaken", "missingFiles": 1}
        api.publish_deploy.side_effect = ApiError(409, "DEPLOY_CONFLICT", "")
        with self.assertRaisesRegex(ApiError, "DEPLOY_CONFLICT"):
            Deployment(api, "blog", None).run({}, DEFAULTS, 0)

    def test_a_review_and_a_deploy_send_the_same_rules_and_acceptances(self) -> None:
        files = {
            "a.js": b"",
            "_headers": b"/*",
            "netlify.toml": "[build]".encode("utf-16"),
            ".assetsignore": b"!a",
        }
        api = mock_api()
        options = DeployOptions(spa=True, allow="b.js", accept=["dropped-passwords"])
        Deployment(api, "blog", None).review(files, options)
        result = Deployment(api, "blog", None).run(files, options, 0, instant=True)
        self.assertEqual((len(result), result.warnings), (3, ["line 1"]))
        self.assertEqual(api.review_deploy.call_args, api.create_deploy.call_args)
        body = api.create_deploy.call_args.args[1]
        self.assertEqual([file["path"] for file in body["files"]], ["a.js"])
        configs = {config["name"]: config["content"] for config in body["configs"]}
        self.assertEqual(configs, {"netlify.toml": "[build]", ".assetsignore": "!a"})
        sent = [body[field] for field in ("headers", "spa", "allow", "accept")]
        self.assertEqual(sent, ["/*", True, ["b.js"], ["dropped-passwords"]])

    def test_a_deploy_fails_if_an_access_rule_in_a_misplaced_file_would_be_lost(self) -> None:
        api = Mock()
        for path, text in [
            ["_headers.txt", "/*\n Basic-Auth: a:b"],
            ["a/_redirects", "/* /a 200! Role=admin"],
            ["a/netlify.toml", "signed = 'KEY'"],
            ["Vercel.json", '{"key": "Basic-Auth"}'],
        ]:
            for encoding in ("utf-8", "utf-16", "utf-16-be"):
                with self.assertRaisesRegex(ValueError, path):
                    Deployment(api, "blog", None).run({path: text.encode(encoding)}, DEFAULTS, 0)
        self.assertEqual(api.mock_calls, [])

    def test_nothing_is_uploaded_to_a_control_plane_that_did_not_review(self) -> None:
        api = mock_api()
        del api.create_deploy.return_value["review"]
        api.create_deploy.return_value["missing"] = [{"path": "a", "uploadName": "a"}]
        with self.assertRaisesRegex(DeployFailed, "too old to review"):
            Deployment(api, "blog", None).run({"a": b""}, DEFAULTS, 0)
        api.upload_files.assert_not_called()
        api.publish_deploy.assert_not_called()
