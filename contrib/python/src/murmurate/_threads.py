"""The blocking runtime, on urllib3 and threads."""

import os
import ssl
import threading
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import CancelledError
from contextlib import suppress
from typing import Any, TypeVar, cast

import urllib3

from ._errors import UnavailableError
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
    def __init__(self, headers: dict[str, str], tls: ssl.SSLContext | None) -> None:
        self._headers = headers
        self._tls = tls
        # By process ID, because a forked child must not use its parent's connections or locks.
        self._pools: dict[int, urllib3.PoolManager] = {}
        self._threads: set[threading.Thread] = set()

    async def send(self, url: str, body: bytes | None, connect: float, total: float) -> tuple[int, bytes]:
        timeout = urllib3.Timeout(connect=connect, total=total)
        try:
            response = self._pool().request(
                "POST" if body else "GET", url, body=body, timeout=timeout, retries=False, redirect=False
            )
        except urllib3.exceptions.HTTPError as error:
            # ConnectTimeoutError includes refused connections and unknown names.
            unsent = isinstance(error, urllib3.exceptions.ConnectTimeoutError) or any(
                isinstance(cause, ssl.SSLCertVerificationError) for cause in error.args
            )
            raise UnavailableError(str(error), not unsent) from error
        return response.status, response.data

    def _pool(self) -> urllib3.PoolManager:
        pid = os.getpid()
        return self._pools.get(pid) or self._pools.setdefault(
            pid, urllib3.PoolManager(num_pools=1024, headers=self._headers, maxsize=128, ssl_context=self._tls)
        )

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

        async def sleep(seconds: float) -> None:
            if stopped.wait(seconds):
                raise CancelledError

        def main() -> None:
            with suppress(CancelledError):
                run(loop(sleep))

        threading.Thread(target=main, name="murmurate", daemon=True).start()
        return stopped.set

    async def close(self) -> None:
        while running := [thread for thread in self._threads.copy() if thread.is_alive()]:
            running[0].join()
        if pool := self._pools.pop(os.getpid(), None):
            pool.clear()
