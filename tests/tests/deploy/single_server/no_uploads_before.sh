# shellcheck shell=bash
# Commands for `run`, before the guide's "Install without uploads": stores an image on Walrus, and lists it in files.csv.

python3 - <<'END'
import struct, zlib
def chunk(kind, data):
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
header = struct.pack(">IIBBBBB", 128, 128, 8, 0, 0, 0, 0)
pixels = zlib.compress((b"\0" + bytes(range(128))) * 128)
with open("photo.png", "wb") as png:
    png.write(b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b""))
END
curl -fsS -X PUT --data-binary @photo.png -o stored.json 'http://127.0.0.1:4590/v1/blobs?epochs=50'
blob=$(python3 -c 'import json; print(json.load(open("stored.json"))["newlyCreated"]["blobObject"]["blobId"])')
printf 'name,id\nphoto.png,%s\n' "$blob" >files.csv
