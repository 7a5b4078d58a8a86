"""Finds the files of a deploy, and separates its rule files. Mirrors `site-files.ts`."""

import os
import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from .forms import CHUNK_BYTES
from .generated.schemas import Risk

SiteFiles = str | os.PathLike[str] | Mapping[str, bytes | os.PathLike[str]]
"""A folder, or a mapping from paths in the site to content or local files."""

Content = bytes | Path

RULE_FILES = ("_redirects", "_headers")

CONFIG_FILES = ("netlify.toml", "vercel.json", "ws-resources.json", ".assetsignore")
"""Files at the site's root that the control plane applies, and does not publish."""

RULE_FILE_LIKE = re.compile(
    r"(?i)(^_{0,2}(headers?|redirects?)"
    r"|(^|/)(_headers|_redirects|netlify\.toml|vercel\.json|ws-resources\.json))(\.txt|\.file)?$"
)
"""Matches the paths of misspelled and misplaced rule files."""

ACCESS_RULE = re.compile(
    r"""(?i)(?:^|[\s{,."'])(basic-auth(?=\s*["':=])"""
    # `role=:role` is a query parameter, not a condition.
    r"""|(?:roles?|sign|signed)(?=["']?\s*=(?!\s*["']?:))"""
    r"""|(?:status|statuscode|action)["']?\s*[:=]\s*["']?(?:401|403|451|deny))"""
)


class LinkedFile(NamedTuple):
    link: str
    """Path of the symbolic link, which points to the file or to one of its folders."""
    source: str
    """The file's real path, relative to the deployed folder and in NFC."""


class Selection:
    """The files of a deploy, without hidden ones."""

    def __init__(self, files: SiteFiles, allow: Sequence[str] = ()) -> None:
        self.contents = dict[str, Content]()
        """The files to publish, by their paths in the site."""
        self.risks = list[Risk]()
        """Symbolic links that `allow` must name. The control plane cannot see them."""
        self.accepted = list[Risk]()
        self.linked = dict[str, LinkedFile]()
        """The files that links publish from elsewhere in the folder, by their paths in the site."""
        self._allow = allow
        if isinstance(files, Mapping):
            self._add_mapping(files)
        else:
            self._add_folder("", (Path(files).resolve(strict=True),))
        self.redirects = decode(read(self.contents.pop("_redirects", b"")))
        self.headers = decode(read(self.contents.pop("_headers", b"")))
        self.configs = {
            name: decode(read(self.contents.pop(name)), "replace")
            for name in CONFIG_FILES
            if name in self.contents
        }
        for path, content in self.contents.items():
            if RULE_FILE_LIKE.search(normalize(path).strip()):
                check_misplaced_rules(path, decode(read(content), "replace"))

    def review_links(self, skipped: Sequence[str]) -> None:
        """Records the risks of links that publish a file which the control plane skips."""
        omitted = set(skipped)
        exposed = {
            link: source
            for path, (link, source) in self.linked.items()
            if source in omitted and path not in omitted
        }
        for link, source in exposed.items():
            self._add_risk(link, f"{link} links to {source}, which is excluded")

    def _add(self, path: str, content: Content) -> None:
        # The control plane names the missing files in NFC.
        path = to_nfc(path)
        if path in self.contents:
            raise ValueError(f"two files have the path {path} in Unicode NFC; rename one")
        self.contents[path] = content

    def _add_mapping(self, files: Mapping[str, bytes | os.PathLike[str]]) -> None:
        for path, content in files.items():
            # A string could be either text or a file name.
            if not isinstance(content, bytes | os.PathLike):
                kind = type(content).__name__
                raise TypeError(f"cannot deploy a {kind} object as {path}; pass bytes or a Path")
            if not is_hidden(path):
                self._add(path, content if isinstance(content, bytes) else Path(content))

    def _add_folder(self, prefix: str, folders: tuple[Path, ...], link: str | None = None) -> None:
        """Adds the last of `folders`, which are the resolved paths from the root down to it.

        `link` is the nearest link on the way there, unless it already has a risk.
        """
        for entry in sorted(folders[-1].iterdir()):
            path, is_folder = prefix + entry.name, entry.is_dir()
            if is_hidden(f"{path}/" if is_folder else path):
                continue
            if not is_folder and not entry.is_file():
                raise ValueError(f"{entry} is not a file or a folder, or links to none; remove it")
            target = entry.resolve() if entry.is_symlink() else entry
            if is_folder and any(folder.is_relative_to(target) for folder in folders):
                raise ValueError(f"{entry} links to a folder that contains it; remove the link")
            nearest, may_follow = link, True
            if target != entry:
                nearest = path
                if problem := link_problem(path, target, folders[0]):
                    message = f"{path} links to {target}, which is {problem}"
                    nearest, may_follow = None, self._add_risk(path, message)
            if not is_folder:
                self._add(path, target)
                # The root's rule files are applied, not published.
                if nearest and path not in RULE_FILES + CONFIG_FILES:
                    source = to_nfc(target.relative_to(folders[0]).as_posix())
                    self.linked[to_nfc(path)] = LinkedFile(nearest, source)
            elif may_follow:
                self._add_folder(f"{path}/", (*folders, target), nearest)

    def _add_risk(self, link: str, message: str) -> bool:
        """Records the risk of a link, and returns whether `allow` accepts it."""
        is_accepted = is_allowed(link, self._allow)
        risk = Risk(kind="outside-link", subject=link, message=message, field="allow", value=link)
        (self.accepted if is_accepted else self.risks).append(risk)
        return is_accepted


def is_allowed(path: str, allow: Sequence[str]) -> bool:
    """Returns whether `allow` names a path or one of its folders."""
    allowed = {to_nfc(entry.removeprefix("./").rstrip("/")) for entry in allow}
    segments = to_nfc(path).split("/")
    return any("/".join(segments[: n + 1]) in allowed for n in range(len(segments)))


def link_problem(path: str, target: Path, root: Path) -> str | None:
    """Describes the target of the link at `path`, if a deploy must not publish it."""
    if not target.is_relative_to(root):
        return "outside the folder"
    inside = target.relative_to(root).as_posix()
    if is_hidden(f"{inside}/" if target.is_dir() else inside):
        return "hidden"
    # On macOS and Windows, a link can spell its target in another case.
    applied = RULE_FILES + CONFIG_FILES
    if target.name.lower() in applied and path not in applied:
        return "a rule or configuration file"
    return None


def to_nfc(path: str) -> str:
    return unicodedata.normalize("NFC", path)


def is_hidden(path: str) -> bool:
    """Returns whether to skip a path. The control plane rejects "." and "..", so they are kept."""
    if path in CONFIG_FILES:
        return False
    segments = path.removeprefix(".well-known/").split("/")
    return any(segment.startswith(".") and segment not in (".", "..") for segment in segments)


def check_misplaced_rules(path: str, text: str) -> None:
    """Rejects an access rule in a file that is published. The review sees only the file's name."""
    for number, line in enumerate(normalize(text).splitlines(), 1):
        uncommented = re.sub(r"""("[^"]*"|'[^']*')|(?:^|\s)#.*""", r"\1", line)
        if rule := ACCESS_RULE.search(uncommented):
            advice = "remove the rule and the files that it protects"
            if rule[1].lower() == "basic-auth":
                advice = "move the rule to _headers in the site's root"
            raise ValueError(
                f"{path} line {number} has an access rule ({rule[1]}) that this deploy cannot "
                f"enforce; {advice}"
            )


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


def decode(data: bytes, errors: str = "strict") -> str:
    """Decodes UTF-8, or UTF-16 with a byte order mark."""
    return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", errors)


def normalize(text: str) -> str:
    """Removes invisible characters, and the zero bytes of UTF-16 without a byte order mark."""
    visible = ({"Cf": "", "Zs": " "}.get(unicodedata.category(c), c) for c in text if c != "\0")
    return "".join(visible)
