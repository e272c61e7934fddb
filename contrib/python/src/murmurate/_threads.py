"""The blocking runtime, on threads."""

import os
import threading
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import CancelledError
from contextlib import suppress
from typing import Any, TypeVar, cast

from ._http.attempt import Attempt
from ._http.blocking import BlockingPool
from ._http.request import Requests
from ._runtime import Sleep, Work

T = TypeVar("T")


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return cast(T, stop.value)
    coroutine.close()
    raise TypeError("an async function needs AsyncClient and ASGIMiddleware")


class ThreadRuntime:
    def __init__(self, requests: Requests) -> None:
        self._pool = BlockingPool(requests)
        self._threads: set[threading.Thread] = set()

    async def send(self, url: str, body: bytes | None, attempt: Attempt) -> tuple[int, bytes]:
        return self._pool.send(url, body, attempt)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 (there is no event loop)

    async def shield(self, work: Work) -> None:
        await work

    def spawner(self) -> Callable[[Work], object]:
        return self._spawn

    def _spawn(self, work: Work) -> None:
        thread = threading.Thread(target=run, args=(work,), name="murmurate", daemon=False)
        thread.start()
        self._threads -= {other for other in self._threads.copy() if not other.is_alive()}
        self._threads.add(thread)

    def start(self, loop: Callable[[Sleep], Work]) -> Callable[[], object]:
        stopped = threading.Event()
        pid = os.getpid()

        async def sleep(seconds: float) -> None:
            # Under gevent this thread is a greenlet, which also goes on in a forked child.
            if stopped.wait(seconds) or os.getpid() != pid:
                raise CancelledError

        def main() -> None:
            with suppress(CancelledError):
                run(loop(sleep))

        threading.Thread(target=main, name="murmurate", daemon=True).start()
        return stopped.set

    async def close(self) -> None:
        while running := [thread for thread in self._threads.copy() if thread.is_alive()]:
            running[0].join()
        self._pool.close()
