"""Support for deprecated names."""

from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])


def deprecated_keyword(old: str, *, use: str) -> Callable[[Function], Function]:
    """Makes a function accept the keyword argument `old` as an alias of `use`."""

    def decorate(function: Function) -> Function:
        @wraps(function)
        def wrapper(*args: Any, **kwargs: Any) -> Any:
            if old in kwargs and use not in kwargs:
                kwargs[use] = kwargs.pop(old)
            return function(*args, **kwargs)

        return cast(Function, wrapper)

    return decorate
