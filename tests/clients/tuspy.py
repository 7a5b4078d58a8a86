"""Uploads a file by tuspy in chunks, each with its checksum; breaks off, and goes on. It prints the names.

tuspy.py ENDPOINT KEY VAULT FILE
"""

import asyncio
import json
import sys

from tusclient.client import TusClient

endpoint, key, vault, file = sys.argv[1:]
client = TusClient(endpoint, headers={"X-API-Key": key})


def options(name):
    metadata = {"vault": vault, "filename": name}
    return {
        "file_path": file,
        "chunk_size": 1_000_000,
        "upload_checksum": True,
        "metadata": metadata,
    }


client.uploader(**options("with-checksums")).upload()
asyncio.run(client.async_uploader(**options("asynchronous")).upload())

begun = client.uploader(**options("gone-on"))
begun.upload(stop_at=1_000_000)
client.uploader(**options("gone-on"), url=begun.url).upload()

print(json.dumps(["with-checksums", "asynchronous", "gone-on"]))
