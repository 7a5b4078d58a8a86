# shellcheck shell=bash
# Commands for `run`, before the guide "Put a CDN in front of your blobs". $address stores an image, and a publisher sends it a blob.

python3 - <<'END'
import struct, zlib
def chunk(kind, data):
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
header = struct.pack(">IIBBBBB", 128, 128, 8, 0, 0, 0, 0)
pixels = zlib.compress((b"\0" + bytes(range(128))) * 128)
with open("photo.png", "wb") as png:
    png.write(b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b""))
END
address=0x$(printf 'a1%.0s' {1..32})
find_blob_id() { python3 -c 'import re, sys; print(re.search(r"blobId.: *.([\w-]+)", sys.stdin.read())[1])'; }
curl -fsS --data-binary @photo.png "http://127.0.0.1:4590/_objects?owner=$address&epochs=50" | find_blob_id >photo.id
curl -fsS -X PUT -d unsolicited "http://127.0.0.1:4590/v1/blobs?epochs=50&send_object_to=$address" | find_blob_id >sent.id
