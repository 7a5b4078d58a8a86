"""The client: all API operations, plus uploads of any size."""

import math
import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from io import SEEK_CUR, SEEK_END, BytesIO, TextIOBase
from typing import BinaryIO, cast

from .deploys import (
    Deployment,
    DeployOptions,
    DeployProgress,
    DeployResult,
    as_list,
    retry,
    risks_error,
)
from .errors import ApiError, Unreachable, UploadFailed, WaitTimeout
from .forms import Form, FormFile
from .generated.operations import Operations
from .generated.schemas import (
    File,
    FolderUpload,
    Link,
    NewLink,
    NewUploadUrl,
    ReviewedDeploy,
    Risk,
    UploadUrl,
)
from .sign_targets import FileLink, FolderLink, check_network, file_path, folder_path
from .site_files import RULE_FILES, SiteFiles, is_allowed
from .uploads import Progress, ProgressCallback, Upload, is_transient

MAX_FORM_BYTES = 1 << 20
"""Files up to this size are sent in one request, because resending is cheaper than resuming."""

MAX_WAIT_S = 25.0
"""Maximum time that the control plane keeps a long-polling request open."""

POLL_INTERVAL_S = 0.5
"""Delay between requests, in case the control plane responds early."""


class Client(Operations):
    """Client for a WCDN control plane. It is safe to share between threads."""

    def upload(
        self,
        vault: str,
        source: str | os.PathLike[str] | bytes | BinaryIO,
        name: str | None = None,
        *,
        tags: Iterable[str] = (),
        epochs: int | None = None,
        content_type: str | None = None,
        headers: Mapping[str, str] | None = None,
        remaining_files: int | None = None,
        allow: Sequence[str] = (),
        accept: Sequence[str] = (),
        progress: ProgressCallback | None = None,
        resume: str | None = None,
        wait: float | None = None,
    ) -> File:
        """Uploads a file. Uploads larger than 1 MiB resume after a dropped connection.

        Raises `ApiError` with the code "RISKS_NOT_ACCEPTED", and stores nothing, if `allow` and
        `accept` do not name every risk of the file.

        - `source`: a path, bytes, or a stream, which is read from its current position
        - `name`: file name in the vault, including folders; defaults to the path's base name
        - `epochs`: number of Walrus epochs to store the file for; defaults to the vault's setting
        - `headers`: response headers for the file's named and signed URLs, such as `Cache-Control`
        - `remaining_files`: number of files that you upload to the vault after this one; the batch
          stays open for them, and 0 closes it
        - `allow`: files or folders whose risks are accepted, such as a name that looks secret
        - `accept`: kinds of other risks that are accepted; the only one is "unsupported-rule"
        - `progress`: callback that receives a `Progress` as data is sent
        - `resume`: ID of an interrupted upload, from `Unreachable.upload` or `Progress.upload`
        - `wait`: wait up to this many seconds until Walrus has the file; see `wait_for_file`
        """
        if wait is not None:
            check_seconds(wait)
        if isinstance(source, str | os.PathLike):
            name = name or os.path.basename(source)
        if not name:
            raise ValueError("name is required unless source is a path")
        tags = [tags] if isinstance(tags, str) else list(tags)
        headers = headers or {}
        allow = as_list(allow)
        accept = as_list(accept)
        remaining = "" if remaining_files is None else str(remaining_files)
        with open_source(source) as stream:
            length = remaining_bytes(stream)
            is_small = length is not None and length <= MAX_FORM_BYTES
            # The review of a rule file needs its content, which only a form provides.
            if (is_small or name in RULE_FILES) and resume is None:
                content = stream.read()
                form = Form(
                    vault=vault,
                    tag=tags,
                    epochs=epochs or (),
                    header=[f"{header}: {value}" for header, value in headers.items()],
                    remainingFiles=remaining or (),
                    allow=allow,
                    accept=accept,
                    file=FormFile(name, content, content_type),
                )
                start = time.monotonic()
                server_wait = None if wait is None else format_duration(min(wait, MAX_WAIT_S))
                try:
                    (stored,) = self.upload_files(form, wait=server_wait)["files"]
                except ApiError:
                    # Otherwise a second call with `allow` would upload an empty file.
                    if stream.seekable():
                        stream.seek(-len(content), SEEK_CUR)
                    raise
                if progress:
                    progress(Progress(len(content), len(content), None))
                if wait is None or is_served(stored):
                    return stored
                return self.wait_for_file(stored, max(0, start + wait - time.monotonic()))
            upload = Upload(self, stream, length, progress)
            if resume:
                upload.resume(resume)
            else:
                planned = FolderUpload(vault=vault, files=[{"name": name, "size": length}])
                self._check_risks({**planned, "allow": allow, "accept": accept})
                metadata = {"vault": vault, "filename": name, "tags": ",".join(tags)}
                metadata |= {"epochs": str(epochs or ""), "filetype": content_type or ""}
                metadata |= {"wcdn-remaining-files": remaining}
                metadata = {key: value for key, value in metadata.items() if value}
                metadata |= {f"wcdn-header-{header}": value for header, value in headers.items()}
                upload.begin(metadata)
            stored = upload.finish()
        return stored if wait is None else self.wait_for_file(stored, wait)

    def _check_risks(self, planned: FolderUpload) -> None:
        """Raises the error that a form would get. The control plane does not review tus uploads."""
        try:
            review = retry(lambda: self.review_upload(planned))["review"]
        except ApiError as error:
            # An older control plane has no review. A key that may not call it can upload only the
            # files of a deploy, which were reviewed with its manifest.
            if error.code in ("PATH_UNKNOWN", "SCOPE_MISSING"):
                return
            raise
        # The review expects a client to omit system files, but the caller has named this one.
        allow = planned.get("allow") or ()
        skipped = [name for name in review["skipped"] if not is_allowed(name, allow)]
        if risks := review["risks"] + [system_file_risk(name) for name in skipped]:
            raise risks_error(risks)

    def sign_file(self, body: FileLink) -> Link:
        """Creates a signed URL for one file.

        Raises `ValueError` if `path` is missing, empty or a folder.
        """
        check_network(body.get("network"))
        # A file needs no `covers`, which older control planes reject.
        return self.create_link(cast(NewLink, {**body, "path": file_path(body.get("path"))}))

    def sign_folder(self, body: FolderLink) -> Link:
        """Creates a signed URL for every file below a folder, or in the vault.

        Raises `ValueError` unless `body` has either a `path` that ends with "/", or `wholeVault`.
        """
        check_network(body.get("network"))
        fields = dict(body)
        path = folder_path(fields.get("path"), fields.pop("wholeVault", False), "wholeVault")
        covers = "folder" if path else "vault"
        return self.create_link(cast(NewLink, {**fields, "path": path, "covers": covers}))

    def create_upload_url(self, body: NewUploadUrl) -> UploadUrl:
        """Creates a URL to which a browser can upload one file without an API key.

        If the control plane has no `uploads.public_url`, `url` starts with this client's base URL.
        """
        created = super().create_upload_url(body)
        if not created.get("url"):
            created["url"] = self._base_url.removesuffix("/api/v1") + created["path"]
        return created

    def wait_for_file(self, file: File, timeout: float = 300) -> File:
        """Waits until Walrus stores a file and edges serve it. Returns the updated file.

        Raises `UploadFailed` if the file has failed or expired, and `WaitTimeout` after `timeout`
        seconds. Transient errors are retried until then. Needs the scope `files:read`.
        """
        check_seconds(timeout)
        deadline = time.monotonic() + timeout
        while True:
            delay, cause = POLL_INTERVAL_S, None
            server_wait = min(deadline - time.monotonic(), MAX_WAIT_S, self._timeout / 2)
            try:
                file = self.get_file(file["id"], wait=format_duration(server_wait))
                if is_served(file):
                    return file
            except (ApiError, Unreachable) as error:
                if not is_transient(error):
                    raise
                delay, cause = max(delay, getattr(error, "retry_after", None) or 0), error
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                raise WaitTimeout(file) from cause
            time.sleep(min(delay, remaining))

    def deploy(
        self,
        site: str,
        files: SiteFiles,
        *,
        message: str | None = None,
        preview: bool = False,
        branch: str | None = None,
        instant: bool = False,
        spa: bool = False,
        allow: Sequence[str] = (),
        accept: Sequence[str] = (),
        progress: Callable[[DeployProgress], object] | None = None,
        timeout: float = 600,
    ) -> DeployResult:
        """Deploys files to an existing site, and waits until the edges serve them.

        Only content that the site lacks is uploaded. Hidden files are skipped, except in
        `.well-known/`. Needs the `blake3` package, and the scope `sites:deploy`, or
        `sites:preview` for a preview.

        Raises `ApiError` with the code "RISKS_NOT_ACCEPTED" before any upload, if `allow` and
        `accept` do not name every risk, and with "DEPLOY_CONFLICT" if a newer deploy or a rollback
        has overtaken this one. Raises `DeployFailed` if the files are not stored.

        - `files`: a folder, or a mapping from paths in the site to bytes or `Path` objects
        - `message`: description of the deploy, such as a commit message
        - `preview`: serve the deploy at its own URL without making it live
        - `branch`: deploy a preview, and serve it also at a URL that follows this branch
        - `instant`: publish as soon as the files are uploaded; if edges do not serve pending files,
          the deploy still waits for Walrus
        - `spa`: serve `200.html` or else `index.html` at every path that has no file or rule
        - `allow`: files, folders or links whose risks are accepted, such as "_worker.js"
        - `accept`: kinds of other risks that are accepted, such as "dropped-passwords"
        - `progress`: callback that receives a `DeployProgress`
        - `timeout`: seconds to wait, after the uploads, for the files to be stored and served
        """
        check_seconds(timeout)
        options = DeployOptions(message, preview, branch, spa, allow, accept)
        return Deployment(self, site, progress).run(files, options, timeout, instant)

    def review_deploy_files(
        self,
        site: str,
        files: SiteFiles,
        *,
        preview: bool = False,
        spa: bool = False,
        allow: Sequence[str] = (),
        accept: Sequence[str] = (),
    ) -> ReviewedDeploy:
        """Returns the risks and warnings of `deploy`, without changing anything.

        If the API key can create sites, the site need not exist.
        """
        options = DeployOptions(preview=preview, spa=spa, allow=allow, accept=accept)
        return Deployment(self, site, None).review(files, options)


def system_file_risk(name: str) -> Risk:
    """Returns the risk for which a form rejects a file such as `Thumbs.db`."""
    message = f"sensitive: {name} (file of the operating system)"
    return Risk(kind="sensitive-file", subject=name, message=message, field="allow", value=name)


def is_served(file: File) -> bool:
    """Returns whether every region serves the file. Raises `UploadFailed` if none ever will."""
    if file["status"] in ("failed", "expired"):
        raise UploadFailed(file)
    if file["status"] != "certified":
        return False
    # A split file has no blob URLs.
    urls = file["urlsByName"] if file.get("split") else file["urls"]
    return set(urls) <= set(file["served"])


def check_seconds(seconds: float) -> None:
    """Validates a wait time. It rejects `True`, which would otherwise mean one second."""
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not seconds >= 0:
        raise ValueError(f"the time to wait is {seconds!r}; use a number of seconds")


def format_duration(seconds: float) -> str:
    """Formats seconds for the `wait` parameter."""
    return f"{max(1, math.ceil(seconds * 1000))}ms"


def open_source(
    source: str | os.PathLike[str] | bytes | BinaryIO,
) -> nullcontext[BinaryIO] | BinaryIO:
    """Opens the source as a stream. A stream that the caller passed in is left open."""
    if isinstance(source, str | os.PathLike):
        return open(source, "rb")
    if isinstance(source, bytes | bytearray | memoryview):
        return BytesIO(source)
    if isinstance(source, TextIOBase) or not hasattr(source, "read"):
        kind = type(source).__name__
        raise TypeError(f"cannot upload a {kind} object; pass a path, bytes or a binary stream")
    return nullcontext(source)


def remaining_bytes(stream: BinaryIO) -> int | None:
    """Returns the number of bytes remaining, or None if the stream is not seekable."""
    if not stream.seekable():
        return None
    position = stream.tell()
    end = stream.seek(0, SEEK_END)
    stream.seek(position)
    return end - position
