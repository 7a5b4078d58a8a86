"""Does by our client in Python what its users do, and prints the names under which it uploaded FILE.

client.py ENDPOINT KEY VAULT FILE
"""

import json
import os
import socket
import sys
from contextlib import suppress
from secrets import token_hex
from threading import Thread
from typing import BinaryIO
from urllib.request import urlopen

from wcdn import ApiError, Client, Form, FormFile, Progress, etag

endpoint, key, vault, file = sys.argv[1:]
url = endpoint.removesuffix("/api/v1/uploads")
wcdn = Client(url, key)


class Way:
    """A way to the control plane that breaks once, when it has carried a megabyte."""

    def __init__(self) -> None:
        self.begin = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.begin.getsockname()[1]}"
        self.is_broken = False
        Thread(target=self.lead, daemon=True).start()

    def lead(self) -> None:
        host, port = url.removeprefix("http://").rsplit(":", 1)
        while True:
            client, _ = self.begin.accept()
            server = socket.create_connection((host, int(port)))
            for ends in ((client, server), (server, client)):
                Thread(target=self.carry, args=ends, daemon=True).start()

    def carry(self, one: socket.socket, other: socket.socket) -> None:
        carried = 0
        with suppress(OSError):
            while some := one.recv(1 << 16):
                carried += len(some)
                if carried > 1_000_000 and not self.is_broken:
                    self.is_broken = True
                    one.shutdown(socket.SHUT_RDWR)
                    break
                other.sendall(some)
            other.shutdown(socket.SHUT_WR)


def write(pipe: BinaryIO, content: bytes) -> None:
    with pipe:
        pipe.write(content)


def uploads() -> list[str]:
    """One file in every way."""
    with open(file, "rb") as content:
        wcdn.upload_files(Form(vault=vault, file=FormFile("by a form", content)))
    wcdn.upload(vault, file, "ein Ordner/süß")
    reader, writer = os.pipe()
    with open(file, "rb") as content, open(writer, "wb") as pipe, open(reader, "rb") as stream:
        writing = Thread(target=write, args=(pipe, content.read()))
        writing.start()
        wcdn.upload(vault, stream, "a stream")
        writing.join()

    way = Way()
    Client(way.url, key).upload(vault, file, "over a bad line")
    assert way.is_broken

    heard = list[Progress]()

    def leaves(progress: Progress) -> None:
        if progress.sent > 1_000_000:
            heard.append(progress)
            raise BrokenPipeError("nobody looks")

    with suppress(BrokenPipeError):
        wcdn.upload(vault, file, "gone on", progress=leaves)
    assert len(heard) == 1, "what is no matter of the line ends it"
    again = list[Progress]()
    wcdn.upload(vault, file, "gone on", resume=heard[0].upload, progress=again.append)
    assert again[0].upload == heard[0].upload
    return ["by a form", "ein Ordner/süß", "a stream", "over a bad line", "gone on"]


def files() -> None:
    """A vault with a small file and a large one."""
    made = wcdn.create_vault({"name": "films", "access": "public", "batch": False})
    assert wcdn.update_vault("films", {"tags": ["new"]}, if_match=etag(made))["tags"] == ["new"]
    note = wcdn.upload("films", b"a note", "note.txt", tags=["text"])
    while note["status"] != "certified":
        note = wcdn.get_file(note["id"], wait="20s")
    for place in note["urls"].values():
        with urlopen(place, timeout=60) as served:
            assert served.read() == b"a note", place
    large, heard = os.urandom(20_000_000), list[Progress]()
    film = wcdn.upload("films", large, "film.ts", tags=["film", "sea"], progress=heard.append)
    assert (film["size"], film["tags"]) == (len(large), ["film", "sea"]), film
    assert [it.sent for it in heard] == sorted({it.sent for it in heard}) and len(heard) > 10
    assert heard[-1][:2] == (len(large), len(large)), heard[-1]
    (same,) = wcdn.upload_files(Form(vault="films", file=FormFile("same.ts", large)))["files"]
    assert same["blobId"] == film["blobId"], "the id is that of the content"


def lists() -> None:
    names = [f"{n:02}.txt" for n in range(11)]
    wcdn.create_vault({"name": "notes", "access": "public", "batch": False})
    wcdn.upload_files(Form(vault="notes", file=[FormFile(name, b"a note") for name in names]))
    assert [it["name"] for it in wcdn.list_files(vault="notes", limit=4)] == names
    page = wcdn.list_files(vault="notes", limit=4).page()
    rest = wcdn.list_files(vault="notes", limit=4, cursor=page["next"])
    assert [it["name"] for it in page["items"]] + [it["name"] for it in rest] == names
    first, *others = [it["position"] for it in wcdn.list_events()]
    paged = [it["position"] for it in wcdn.list_events(after=first, limit=2)]
    # The log grows between the two listings, as the notes are certified.
    assert others and paged[: len(others)] == others, (paged, others)


def purges() -> None:
    """A purge, its receipt, and what is heard of it."""
    id = wcdn.get_file("notes/00.txt")["blobId"]
    assert id
    events = wcdn.live_events()
    begin = next(events)
    once = token_hex()
    purge = wcdn.purge_one(id, idempotency_key=once)["purge"]
    assert wcdn.purge_one(id, idempotency_key=once)["purge"]["id"] == purge["id"]
    receipt = wcdn.get_purge(purge["id"], wait="20s")
    assert receipt["complete"] and len(receipt["nodes"]) == 3, receipt
    heard = next(event for event in events if event.event == "purge")
    assert begin.event == "begin" and heard.id == purge["first"] and heard.json()["ids"] == [id]
    events.close()
    with wcdn.export_audit(action="purge") as log:
        assert purge["id"] in log.read().decode()


def refusals() -> None:
    reader = wcdn.create_key({"name": "reader", "scopes": ["files:read"], "allTenants": True})[
        "key"
    ]
    try:
        Client(url, reader).create_vault({"name": "mine"})
    except ApiError as error:
        assert (error.status, error.code) == (403, "SCOPE_MISSING"), error
        assert "files:write" in error.message and error.request_id in str(error), error
    else:
        raise AssertionError("it may not")


names = uploads()
files()
lists()
purges()
refusals()
print(json.dumps(names))
