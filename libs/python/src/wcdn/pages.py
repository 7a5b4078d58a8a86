"""Iteration over paginated lists."""

from collections.abc import Callable, Iterator
from typing import Generic, TypeVar

from .generated.schemas import Page

Item = TypeVar("Item")


class Pages(Iterator[Item], Generic[Item]):
    """Iterator over all items of a list. It fetches each page on demand."""

    def __init__(self, ask: Callable[[str | None], Page[Item]]) -> None:
        self._ask = ask
        self._cursor: str | None = None
        self._is_last = False
        self._rest: Iterator[Item] = iter(())

    def __next__(self) -> Item:
        while True:
            for item in self._rest:
                return item
            if self._is_last:
                raise StopIteration
            self._rest = iter(self.page()["items"])

    def page(self) -> Page[Item]:
        """Fetches the next page. To continue in a later call, pass its `next` as `cursor`."""
        if self._is_last:
            return {"items": [], "next": None}
        page = self._ask(self._cursor)
        self._cursor = page.get("next")
        self._is_last = not self._cursor
        return page
