"""Deploying a folder or a set of files to a site."""

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Literal, NamedTuple, TypeVar

from .errors import ApiError, DeployFailed, Unreachable
from .forms import CHUNK_BYTES, Form, FormFile
from .generated.operations import Operations
from .generated.schemas import ChangedDeploy, DeployFile, NewDeploy, Receipt
from .site_config import ASSETS_IGNORE, apply_host_configs, decode, has_password_rule
from .uploads import RETRY_DELAYS_S, Upload, is_transient

BATCH_FILES = 50
"""Small files share a request, so that a large site stays within the API key's rate limit."""

BATCH_BYTES = 8 << 20
"""Maximum size of a batch. A larger file on disk is sent as a resumable upload."""

POLL_INTERVAL_S = 0.5

SiteFiles = str | os.PathLike[str] | Mapping[str, bytes | os.PathLike[str]]
"""A folder, or a mapping from paths in the site to content or local files."""

Content = bytes | Path
Result = TypeVar("Result")


class DeployProgress(NamedTuple):
    """Progress of a deploy. It counts files, except that the "publishing" stage is one step."""

    stage: Literal["hashing", "uploading", "storing", "publishing"]
    done: int
    total: int


class _DeployTuple(NamedTuple):
    deploy: ChangedDeploy
    uploaded: int
    """Number of files that had to be uploaded."""
    receipt: Receipt | None
    """Shows which edges serve the deploy. None if it was not available in time."""


class DeployResult(_DeployTuple):
    """The result of `Client.deploy`. It unpacks as `(deploy, uploaded, receipt)`."""

    warnings: Sequence[str] = ()
    """Descriptions of skipped files, and of rules that have no effect."""


class Deployment:
    """A deploy in progress."""

    def __init__(
        self, api: Operations, site: str, on_progress: Callable[[DeployProgress], object] | None
    ) -> None:
        self._api = api
        self._site = site
        self._report = on_progress or (lambda _: None)

    def run(
        self,
        files: SiteFiles,
        message: str | None,
        preview: bool,
        timeout: float,
        instant: bool = False,
        allow: Sequence[str] = (),
        branch: str | None = None,
    ) -> DeployResult:
        contents = collect(files)
        warnings = apply_host_configs(contents, read)
        site = self._api.get_site(self._site)
        redirects = decode(read(contents.pop("_redirects", b"")))
        headers = decode(read(contents.pop("_headers", b"")))
        # Older control planes omit `protection`, and some would publish without a password.
        if not site.get("protection") and has_password_rule(headers):
            raise ValueError(
                "_headers has a Basic-Auth rule, which this control plane cannot enforce; "
                "upgrade it"
            )
        body = NewDeploy(
            files=self._build_manifest(contents),
            redirects=redirects,
            headers=headers,
            message=message,
            preview=preview,
        )
        # Older control planes reject `allow`, and return no warnings.
        if allow:
            body["allow"] = [allow] if isinstance(allow, str) else list(allow)
        if branch:
            body["branch"] = branch
            body["preview"] = True
        created = self._api.create_deploy(self._site, body)
        missing = {file["uploadName"]: contents[file["path"]] for file in created["missing"]}
        self._upload(site["vaultId"], missing)

        deadline = time.monotonic() + timeout
        published = self._publish(created["id"], deadline, instant)
        change = published.get("change")
        receipt = self._wait_for_receipt(change["id"], deadline) if change else None
        self._report(DeployProgress("publishing", 1, 1))
        result = DeployResult(published, len(missing), receipt)
        result.warnings = warnings + created.get("warnings", [])
        return result

    def _build_manifest(self, contents: dict[str, Content]) -> list[DeployFile]:
        try:
            blake3 = import_module("blake3").blake3
        except ImportError as error:
            raise ImportError("deploy needs the blake3 package; run pip install blake3") from error
        manifest = list[DeployFile]()
        for path, content in contents.items():
            hasher, size = blake3(), 0
            for chunk in chunks(content):
                hasher.update(chunk)
                size += len(chunk)
            manifest.append({"path": path, "digest": hasher.hexdigest(), "size": size})
            self._report(DeployProgress("hashing", len(manifest), len(contents)))
        return manifest

    def _upload(self, vault: str, missing: dict[str, Content]) -> None:
        done = 0
        self._report(DeployProgress("uploading", done, len(missing)))
        for batch in batches(missing):
            name, content = batch[0]
            if isinstance(content, Path) and (size := size_of(content)) > BATCH_BYTES:
                with content.open("rb") as stream:
                    upload = Upload(self._api, stream, size, None)
                    upload.begin({"vault": vault, "filename": name})
                    upload.finish()
            else:
                files = [FormFile(name, read(content)) for name, content in batch]
                retry(partial(self._api.upload_files, Form(vault=vault, file=files)))
            done += len(batch)
            self._report(DeployProgress("uploading", done, len(missing)))

    def _publish(self, id: str, deadline: float, instant: bool) -> ChangedDeploy:
        if instant:
            try:
                return retry(lambda: self._api.publish_deploy(self._site, id, instant=True))
            except ApiError as error:
                if error.code != "DEPLOY_NOT_READY":
                    raise
        self._wait_until_ready(id, deadline)
        self._report(DeployProgress("publishing", 0, 1))
        return retry(lambda: self._api.publish_deploy(self._site, id))

    def _wait_until_ready(self, id: str, deadline: float) -> None:
        while True:
            deploy = retry(lambda: self._api.get_deploy(self._site, id))
            storing, problem = deploy["storingFiles"], deploy.get("problem")
            if deploy["state"] == "failed":
                raise DeployFailed(deploy, problem or "a file was not stored")
            if missing := deploy["missingFiles"]:
                cause = "changed or were deleted during the upload; deploy again"
                raise DeployFailed(deploy, f"{missing} of its files {cause}")
            self._report(DeployProgress("storing", deploy["files"] - storing, deploy["files"]))
            if deploy["state"] != "uploading":
                return
            if time.monotonic() >= deadline:
                cause = f"are still being stored{f' ({problem})' if problem else ''}; deploy again"
                raise DeployFailed(deploy, f"{storing} of its files {cause}")
            time.sleep(POLL_INTERVAL_S)

    def _wait_for_receipt(self, change: str, deadline: float) -> Receipt | None:
        receipt = None
        while True:
            try:
                receipt = self._api.get_receipt(change, wait="2s")
            except (ApiError, Unreachable) as error:
                # The deploy is already published, so an outage only delays its confirmation.
                if not is_transient(error):
                    raise
            if (receipt and receipt["settled"]) or time.monotonic() >= deadline:
                return receipt
            time.sleep(POLL_INTERVAL_S)


def collect(files: SiteFiles) -> dict[str, Content]:
    """Returns the content of each path, without hidden files except `.assetsignore`."""
    if not isinstance(files, Mapping):
        root = Path(files).resolve(strict=True)
        return dict(walk(root, root))
    contents = dict[str, Content]()
    for path, content in files.items():
        # A string could be either text or a file name.
        if not isinstance(content, bytes | os.PathLike):
            kind = type(content).__name__
            raise TypeError(f"cannot deploy a {kind} object as {path}; pass bytes or a Path")
        if not is_hidden(path):
            contents[path] = content if isinstance(content, bytes) else Path(content)
    return contents


def walk(root: Path, folder: Path) -> Iterator[tuple[str, Content]]:
    """Yields the files below `folder`. A symbolic link must point to a file inside `root`."""
    for entry in sorted(folder.iterdir()):
        path = entry.relative_to(root).as_posix()
        if is_hidden(f"{path}/" if entry.is_dir() else path):
            continue
        if entry.is_dir() and not entry.is_symlink():
            yield from walk(root, entry)
        elif entry.is_file() and entry.resolve().is_relative_to(root):
            yield path, entry
        else:
            raise ValueError(f"{entry} is not a file inside {root}; replace it with a copy")


def is_hidden(path: str) -> bool:
    """Returns whether to skip a path. The control plane rejects "." and "..", so they are kept."""
    if path == ASSETS_IGNORE:
        return False
    segments = path.removeprefix(".well-known/").split("/")
    return any(segment.startswith(".") and segment not in (".", "..") for segment in segments)


def batches(files: dict[str, Content]) -> Iterator[list[tuple[str, Content]]]:
    """Groups files into requests. A file larger than `BATCH_BYTES` is alone in its batch."""
    batch, batch_bytes = list[tuple[str, Content]](), 0
    for name, content in files.items():
        size = size_of(content)
        if batch and (len(batch) == BATCH_FILES or batch_bytes + size > BATCH_BYTES):
            yield batch
            batch, batch_bytes = [], 0
        batch.append((name, content))
        batch_bytes += size
    if batch:
        yield batch


def size_of(content: Content) -> int:
    return len(content) if isinstance(content, bytes) else content.stat().st_size


def read(content: Content) -> bytes:
    return b"".join(chunks(content))


def chunks(content: Content) -> Iterator[bytes]:
    if isinstance(content, bytes):
        yield content
        return
    with content.open("rb") as stream:
        while chunk := stream.read(CHUNK_BYTES):
            yield chunk


def retry(send: Callable[[], Result]) -> Result:
    """Sends a request that is safe to repeat, and retries transient errors with backoff."""
    for delay in RETRY_DELAYS_S:
        try:
            return send()
        except (ApiError, Unreachable) as error:
            if not is_transient(error):
                raise
            time.sleep(max(delay, getattr(error, "retry_after", None) or 0))
    return send()
