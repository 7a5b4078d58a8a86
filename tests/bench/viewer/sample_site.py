"""A shop's home page, laid out as Vite would build it, from files in Debian packages."""

import base64
import hashlib
import os
import random
import time
from dataclasses import dataclass
from pathlib import Path

from measurement import BenchError
from programs import run

BOOTSTRAP = Path("/usr/share/javascript/bootstrap5")
JQUERY = Path("/usr/share/javascript/jquery/jquery.min.js")
FONT = Path("/usr/share/fonts-font-awesome/fonts/fontawesome-webfont.woff2")
PHOTOS = Path("/usr/share/backgrounds/mate/nature")

PRODUCTS = 24

# Browsers cache a file without `Cache-Control` for a tenth of its age. New files would deny
# that to the default nginx and to Caddy.
AGE_SECONDS = 24 * 60 * 60

WORDS = (
    "archival matte print framed oak linen canvas signed limited edition garden meadow storm "
    "dune morning light colour paper cotton gallery studio season landscape detail ships with "
    "from the and for in a our every hand finished large small wall natural"
)

STYLE = """
@font-face { font-family: Icons; src: url(FONT_URL) format("woff2"); font-display: swap }
.icon { font-family: Icons; font-style: normal }
#hero { width: 100%; height: 45vh; object-fit: cover }
"""

SCRIPT = """
$(() => {
  $(".card button").on("click", () => $("#cart").text((_, count) => Number(count) + 1));
  document.body.dataset.ready = bootstrap.Collapse.VERSION;
});
"""


@dataclass(frozen=True)
class Download:
    """An incompressible file that the page does not use."""

    path: str
    size: int


LARGE_FILE = Download("/downloads/large.bin", 3_000_000)
MEDIUM_FILE = Download("/downloads/medium.bin", 40_000)
SMALL_FILE = Download("/downloads/small.bin", 20_000)


def build(root: Path) -> Path:
    for source in (BOOTSTRAP, JQUERY, FONT, PHOTOS):
        if not source.exists():
            raise BenchError(f"{source} is missing; run `scripts/install bench`")
    generator = random.Random(1)
    (root / "assets").mkdir(parents=True)
    (root / "index.html").write_text(home_page(root, generator))
    (root / "downloads").mkdir()
    for file in (LARGE_FILE, MEDIUM_FILE, SMALL_FILE):
        (root / file.path.removeprefix("/")).write_bytes(generator.randbytes(file.size))
    modified = time.time() - AGE_SECONDS
    for path in root.rglob("*"):
        os.utime(path, (modified, modified))
    return root


def home_page(root: Path, generator: random.Random) -> str:
    font = add_asset(root, "icons.woff2", FONT.read_bytes())
    style = (BOOTSTRAP / "css/bootstrap.min.css").read_text() + STYLE.replace("FONT_URL", font)
    stylesheet = add_asset(root, "index.css", style.encode())
    scripts = [
        add_asset(root, "jquery.js", JQUERY.read_bytes()),
        add_asset(root, "bootstrap.js", (BOOTSTRAP / "js/bootstrap.bundle.min.js").read_bytes()),
        add_asset(root, "index.js", SCRIPT.encode()),
    ]
    script_tags = "\n".join(f'<script defer src="{url}"></script>' for url in scripts)
    hero = add_asset(root, "hero.jpg", crop(root, PHOTOS / "Dune.jpg", 1200, 800))
    cards = "".join(product_card(root, number, generator) for number in range(PRODUCTS))
    return f"""<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Field Prints</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="{stylesheet}">
{script_tags}
</head>
<body>
<nav class="navbar navbar-dark bg-dark px-3">
  <a class="navbar-brand" href="/"><i class="icon">&#xf06c;</i> Field Prints</a>
  <span class="text-white"><i class="icon">&#xf07a;</i> <span id="cart">0</span></span>
</nav>
<img id="hero" src="{hero}" fetchpriority="high" width="1200" height="800" alt="A dune">
<main class="container py-3">
  <h1>Nature, framed</h1>
  <p class="lead">{sentence(generator, 10)}</p>
  <div class="row row-cols-2 row-cols-lg-4 g-3">{cards}</div>
</main>
</body>
</html>
"""


def product_card(root: Path, number: int, generator: random.Random) -> str:
    photos = sorted(PHOTOS.glob("*.jpg"))
    # Each photo is used twice, in different sizes.
    width = 560 + 80 * (number // len(photos))
    height = width * 3 // 4
    content = crop(root, photos[number % len(photos)], width, height)
    image = add_asset(root, f"product{number}.jpg", content)
    name = sentence(generator, 3)
    return f"""
    <div class="col"><article class="card h-100 shadow-sm" data-sku="{generator.getrandbits(48):x}">
      <img class="card-img-top h-auto" src="{image}" width="{width}" height="{height}" alt="{name}">
      <div class="card-body d-flex flex-column">
        <h2 class="card-title h6">{name}</h2>
        <p class="card-text small text-muted">{sentence(generator, 40)}</p>
        <button class="btn btn-primary mt-auto">Add for ${generator.randrange(20, 200)}</button>
      </div>
    </article></div>"""


def sentence(generator: random.Random, length: int) -> str:
    return " ".join(generator.choices(WORDS.split(), k=length)).capitalize()


def crop(root: Path, photo: Path, width: int, height: int) -> bytes:
    file = root / "crop.jpg"
    size = [str(width), "--height", str(height), "--crop", "centre"]
    run("vips", "thumbnail", photo, f"{file}[Q=75,optimize_coding,strip]", *size)
    content = file.read_bytes()
    file.unlink()
    return content


def add_asset(root: Path, name: str, content: bytes) -> str:
    """Writes a file under a fingerprinted name, such as `index-B3xK9aQz.js`. Returns its URL."""
    fingerprint = base64.urlsafe_b64encode(hashlib.sha256(content).digest())[:8].decode()
    stem, extension = name.split(".")
    path = f"assets/{stem}-{fingerprint}.{extension}"
    (root / path).write_bytes(content)
    return f"/{path}"
