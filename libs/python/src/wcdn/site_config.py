"""Handling of other hosts' configuration files in a deploy. Mirrors `site-config.ts`."""

import json
import re
import unicodedata
from collections.abc import Callable
from typing import TypeVar

ASSETS_IGNORE = ".assetsignore"
HOST_CONFIGS = ("netlify.toml", "vercel.json", "ws-resources.json")

RULE_FILE_LIKE = re.compile(
    r"(?i)(^_{0,2}(headers?|redirects?)"
    r"|(^|/)(_headers|_redirects|netlify\.toml|vercel\.json|ws-resources\.json))(\.txt|\.file)?$"
)
"""Matches the paths of rule files, including misspelled and misplaced ones."""

ACCESS_RULE = re.compile(
    r"""(?i)(?:^|[\s{,."'])(basic-auth(?=\s*["':=])"""
    # `role=:role` is a query parameter, not a condition.
    r"""|(?:roles?|sign|signed)(?=["']?\s*=(?!\s*["']?:))"""
    r"""|(?:status|statuscode|action)["']?\s*[:=]\s*["']?(?:401|403|451|deny))"""
)

Content = TypeVar("Content")


def apply_host_configs(contents: dict[str, Content], read: Callable[[Content], bytes]) -> list[str]:
    """Removes the files that must not be published, and returns warnings.

    Raises `ValueError` if an access rule would be lost.
    """

    def lines(path: str) -> list[str]:
        text = decode(read(contents[path]), "replace") if path in contents else ""
        return [line.strip() for line in normalize(text).splitlines()]

    ignored = ignore_patterns(lines(ASSETS_IGNORE), "\n".join(lines("ws-resources.json")))
    contents.pop(ASSETS_IGNORE, None)
    warnings, skipped = list[str](), 0
    for path in sorted(contents.keys() - {"_headers", "_redirects"}):
        name = normalize(path)
        if has_rules := RULE_FILE_LIKE.search(name.strip()):
            check_access_rules(path, lines(path))
        if path in HOST_CONFIGS:
            del contents[path]
            warnings.append(
                f"{path} is not published, and its rules do not apply; `wcdn deploy` converts them"
            )
        elif any(pattern.search(f"/{name}") for pattern in ignored):
            del contents[path]
            skipped += 1
        elif has_rules:
            warnings.append(f"{path} is published as an ordinary file, and its rules do not apply")
    if skipped:
        warnings.append(f"files skipped by .assetsignore or ws-resources.json: {skipped}")
    return warnings


def has_password_rule(headers: str) -> bool:
    """Returns whether the text of `_headers` has a `Basic-Auth` rule."""
    return any(re.match(r"(?i)\s*basic-auth\b", line) for line in normalize(headers).splitlines())


def check_access_rules(path: str, lines: list[str]) -> None:
    for number, line in enumerate(lines, 1):
        uncommented = re.sub(r"""("[^"]*"|'[^']*')|(?:^|\s)#.*""", r"\1", line)
        if rule := ACCESS_RULE.search(uncommented):
            advice = "remove the rule and the files that it protects"
            if rule[1].lower() == "basic-auth":
                advice = "move the rule to _headers in the site's root"
            raise ValueError(
                f"{path} line {number} has an access rule ({rule[1]}) that this deploy cannot "
                f"enforce; {advice}"
            )


def ignore_patterns(lines: list[str], resources: str) -> list[re.Pattern[str]]:
    patterns = [compile_glob(ASSETS_IGNORE, line) for line in lines if line and line[0] != "#"]
    if not re.search(r"""\bignore["']?\s*:""", resources):
        return patterns
    invalid = ValueError("ws-resources.json is invalid; `ignore` must be a JSON list of strings")
    try:
        globs = json.loads(resources).get("ignore") or []
    except (ValueError, AttributeError) as error:
        raise invalid from error
    if not isinstance(globs, list) or not all(isinstance(glob, str) for glob in globs):
        raise invalid
    for glob in globs:
        # These globs start at the root, and their `*` also matches folders.
        rooted = re.sub(r"^(\.?/)?", "/", glob.strip())
        patterns.append(compile_glob("ws-resources.json", re.sub(r"/\*(?!\*)", "/**/*", rooted)))
    return patterns


def compile_glob(file: str, glob: str) -> re.Pattern[str]:
    """Compiles a gitignore pattern whose only wildcards are `*` and `**`."""
    if re.search(r"^!|^\./|[?\[{\\]", glob):
        advice = "use only names, * and **, or use `wcdn deploy`"
        raise ValueError(f"{file} has the unsupported pattern {glob}; {advice}")
    parts = (
        "(/[^/]+)*" if segment == "**" else "/" + re.sub(r"(\\\*)+", "[^/]*", re.escape(segment))
        for segment in re.sub(r"/\*\*$", "/*", glob).split("/")
        if segment
    )
    start = "^" if "/" in glob[:-1] else ""
    return re.compile(start + "".join(parts) + ("/" if glob.endswith("/") else "(/|$)"))


def decode(data: bytes, errors: str = "strict") -> str:
    """Decodes UTF-8, or UTF-16 with a byte order mark."""
    return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", errors)


def normalize(text: str) -> str:
    """Removes invisible characters, and the zero bytes of UTF-16 without a byte order mark."""
    visible = ({"Cf": "", "Zs": " "}.get(unicodedata.category(c), c) for c in text if c != "\0")
    return unicodedata.normalize("NFC", "".join(visible))
