"""The object that `limit` returns."""

from collections.abc import Awaitable
from functools import partial
from inspect import Signature
from typing import Any, NoReturn

from .._gate import Gate

_USAGE = 'write @app.post("/login", dependencies=[Depends(limit("5/min"))])'


class Dependency(partial[Awaitable[None]]):
    """An async function that explains its misuse at start. FastAPI looks through a partial, and so still awaits it."""

    __signature__: Signature
    """The parameters that FastAPI supplies."""
    gate: Gate[Any]
    origin = ""
    """The module and line that created the limit, such as "shop.users:12"."""
    is_on_router = False
    """Whether it is among the dependencies of any included router."""

    def __call__(self, /, *args: Any, **kwargs: Any) -> Awaitable[None]:
        if args:
            raise TypeError(f"limit is not a decorator in FastAPI: {_USAGE}")
        return self.func(**kwargs)

    @property
    def dependency(self) -> NoReturn:
        """What FastAPI reads from each item of `dependencies`."""
        raise TypeError(f"limit must be inside Depends: {_USAGE}")
