"""What differs between the two clients.

All logic is written once, as coroutines that await only a Runtime. The blocking runtime never
suspends, so the blocking client runs those coroutines without an event loop.
"""

from collections.abc import Callable, Coroutine
from typing import Any, Protocol

from ._http.attempt import Attempt

Work = Coroutine[Any, Any, None]
Sleep = Callable[[float], Work]


class Runtime(Protocol):
    async def send(self, url: str, body: bytes | None, attempt: Attempt) -> tuple[int, bytes]:
        """Sends one POST, or without a body a GET. Raises UnavailableError."""

    async def sleep(self, seconds: float) -> None: ...

    async def shield(self, work: Work) -> None:
        """Runs work to its end, even if the caller is canceled."""

    def spawner(self) -> Callable[[Work], object]:
        """Returns a function with which any thread can start background work. `close` waits for that work."""

    def start(self, loop: Callable[[Sleep], Work]) -> Callable[[], object]:
        """Starts a background loop, and returns a function that ends it at its next sleep or sooner."""

    async def close(self) -> None:
        """Waits for background work and closes the connections."""
