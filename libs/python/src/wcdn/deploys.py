"""Deploying a folder or a set of files to a site."""

import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Literal, NamedTuple, TypeVar

from .errors import ApiError, DeployFailed, Unreachable
from .forms import Form, FormFile
from .generated.operations import Operations
from .generated.schemas import (
    ChangedDeploy,
    DeployFile,
    NewDeploy,
    Receipt,
    Review,
    ReviewedDeploy,
    Risk,
)
from .site_files import Content, Selection, SiteFiles, chunks, read, size_of
from .uploads import RETRY_DELAYS_S, Upload, is_transient

BATCH_FILES = 50
"""Small files share a request, so that a large site stays within the API key's rate limit."""

BATCH_BYTES = 8 << 20
"""Maximum size of a batch. A larger file on disk is sent as a resumable upload."""

POLL_INTERVAL_S = 0.5

MAX_QUOTED_RISKS = 3

Result = TypeVar("Result")


class DeployOptions(NamedTuple):
    """The arguments of `Client.deploy` that the review depends on."""

    message: str | None = None
    preview: bool = False
    branch: str | None = None
    spa: bool = False
    allow: Sequence[str] = ()
    accept: Sequence[str] = ()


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
    review: Review
    """The accepted risks, the skipped files and suggested rules."""


class Deployment:
    """A deploy in progress."""

    def __init__(
        self, api: Operations, site: str, on_progress: Callable[[DeployProgress], object] | None
    ) -> None:
        self._api = api
        self._site = site
        self._report = on_progress or (lambda _: None)

    def review(self, files: SiteFiles, options: DeployOptions) -> ReviewedDeploy:
        selection = select(files, options)
        reviewed = self._api.review_deploy(self._site, self._build_request(selection, options))
        selection.review_links(reviewed["review"]["skipped"])
        reviewed["review"]["risks"] += selection.risks
        reviewed["review"]["accepted"] += selection.accepted
        return reviewed

    def run(
        self, files: SiteFiles, options: DeployOptions, timeout: float, instant: bool = False
    ) -> DeployResult:
        selection = select(files, options)
        if selection.risks:
            raise risks_error(selection.risks)
        site = self._api.get_site(self._site)
        request = self._build_request(selection, options)
        if selection.linked:
            # Review first, so that no deploy exists that could be published with such a link.
            reviewed = self._api.review_deploy(self._site, request)
            selection.review_links(reviewed["review"]["skipped"])
            if selection.risks:
                raise risks_error(reviewed["review"]["risks"] + selection.risks)
        created = self._api.create_deploy(self._site, request)
        if "review" not in created:
            raise DeployFailed(created, "the control plane is too old to review it; upgrade it")
        contents = selection.contents
        missing = {file["uploadName"]: contents[file["path"]] for file in created["missing"]}
        self._upload(site["vaultId"], missing)

        deadline = time.monotonic() + timeout
        published = self._publish(created["id"], deadline, instant)
        change = published.get("change")
        receipt = self._wait_for_receipt(change["id"], deadline) if change else None
        self._report(DeployProgress("publishing", 1, 1))
        result = DeployResult(published, len(missing), receipt)
        result.warnings = created["warnings"]
        result.review = created["review"]
        result.review["accepted"] += selection.accepted
        return result

    def _build_request(self, selection: Selection, options: DeployOptions) -> NewDeploy:
        body = NewDeploy(
            files=self._build_manifest(selection.contents),
            redirects=selection.redirects,
            headers=selection.headers,
            message=options.message,
            preview=options.preview,
        )
        if configs := selection.configs.items():
            body["configs"] = [{"name": name, "content": text} for name, text in configs]
        if options.spa:
            body["spa"] = True
        if options.allow:
            body["allow"] = as_list(options.allow)
        if options.accept:
            body["accept"] = as_list(options.accept)
        if options.branch:
            body["branch"] = options.branch
            body["preview"] = True
        return body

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
            # Publishing then fails with DEPLOY_CONFLICT, which names the deploy that went live.
            if deploy["state"] == "overtaken":
                return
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


def select(files: SiteFiles, options: DeployOptions) -> Selection:
    """Validates the options, and finds the files."""
    if options.branch == "" and not options.preview:
        raise ValueError("branch is empty, so the deploy would go live; name one, or pass None")
    return Selection(files, as_list(options.allow))


def as_list(values: Sequence[str]) -> list[str]:
    return [values] if isinstance(values, str) else list(values)


def risks_error(risks: list[Risk]) -> ApiError:
    """Returns the error with which the control plane rejects a request that has these risks."""
    parts = [
        f'{risk["message"]}; to accept this, add "{risk["value"]}" to `{risk["field"]}`'
        for risk in risks[:MAX_QUOTED_RISKS]
    ]
    if len(risks) > MAX_QUOTED_RISKS:
        parts.append(f"and {len(risks) - MAX_QUOTED_RISKS} more")
    message = f"the review stopped the request: {'; '.join(parts)}"
    return ApiError(409, "RISKS_NOT_ACCEPTED", message, risks=tuple(risks))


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
