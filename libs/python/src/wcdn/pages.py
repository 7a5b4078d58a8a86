"""Iteration over paginated lists."""

from collections.abc import Callable, Iterator
from typing import Generic, TypeVar

from ._compat import deprecated_keyword
from .generated.schemas import Page

Item = TypeVar("Item")


class Pages(Iterator[Item], Generic[Item]):
    """Iterator over all items of a list. It fetches each page on demand."""

    @deprecated_keyword("ask", use="fetch_page")
    def __init__(self, fetch_page: Callable[[str | None], Page[Item]]) -> None:
        self._fetch_page = fetch_page
        self._cursor: str | None = None
        self._exhausted = False
        self._buffered: Iterator[Item] = iter(())

    def __next__(self) -> Item:
        while True:
            for item in self._buffered:
                return item
            if self._exhausted:
                raise StopIteration
            self._buffered = iter(self.page()["items"])

    def page(self) -> Page[Item]:
        """Fetches the next page. To continue in a later call, pass its `next` as `cursor`."""
        if self._exhausted:
            return {"items": [], "next": None}
        page = self._fetch_page(self._cursor)
        self._cursor = page.get("next")
        self._exhausted = not self._cursor
        return page
