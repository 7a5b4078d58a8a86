"""Parser for server-sent events (HTML standard, § 9.2.6)."""

import codecs
import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

# A trailing "\r" is not matched, because the next chunk may start with "\n".
LINE_END = re.compile(r"\r\n|\n|\r(?!\Z)")


@dataclass(frozen=True)
class Message:
    """One server-sent event."""

    id: str
    """Event ID. Pass it as `last_event_id` to resume the stream after this event."""
    event: str
    data: str

    def json(self) -> Any:
        """Parses `data` as JSON."""
        return json.loads(self.data)


def messages(body: Iterable[bytes]) -> Iterator[Message]:
    """Yields the events in a stream until it ends."""
    decoder = codecs.getincrementaldecoder("utf-8-sig")("replace")
    id, event, data, buffer = "", "", list[str](), ""
    for chunk in body:
        *lines, buffer = LINE_END.split(buffer + decoder.decode(chunk))
        for line in lines:
            field, _, value = line.partition(":")
            value = value.removeprefix(" ")
            if not line:
                if data:
                    yield Message(id, event or "message", "\n".join(data))
                event, data = "", []
            elif field == "data":
                data.append(value)
            elif field == "event":
                event = value
            elif field == "id":
                id = value
