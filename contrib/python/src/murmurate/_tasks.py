"""The async runtime, on aiohttp and asyncio tasks."""

import asyncio
import ssl
from collections.abc import AsyncGenerator, Callable, Coroutine
from typing import Any, TypeVar

import aiohttp

from ._errors import UnavailableError
from ._runtime import Sleep, Work

T = TypeVar("T")


class TaskRuntime:
    def __init__(self, headers: dict[str, str], tls: ssl.SSLContext | None) -> None:
        self._headers = headers
        self._tls = tls
        # Connections belong to an event loop, and each thread or forked child has its own.
        self._sessions: dict[asyncio.AbstractEventLoop, AsyncGenerator[aiohttp.ClientSession, None]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()

    async def send(self, url: str, body: bytes | None, connect: float, total: float) -> tuple[int, bytes]:
        loop = asyncio.get_running_loop()
        if loop not in self._sessions:
            self._sessions[loop] = self._keep_session(loop)
        session = await anext(self._sessions[loop])
        timeout = aiohttp.ClientTimeout(connect=connect, total=total)
        try:
            async with session.request(
                "POST" if body else "GET", url, data=body, timeout=timeout, allow_redirects=False
            ) as response:
                return response.status, await response.read()
        except (aiohttp.ClientError, OSError) as error:
            unsent = isinstance(error, aiohttp.ClientConnectorError | aiohttp.ConnectionTimeoutError)
            raise UnavailableError(str(error) or "timed out", not unsent) from error

    async def _keep_session(self, loop: asyncio.AbstractEventLoop) -> AsyncGenerator[aiohttp.ClientSession, None]:
        """Yields the same session each time. It is a generator because a loop closes those when it shuts down."""
        connector = aiohttp.TCPConnector(limit=0, limit_per_host=128, ssl=self._tls or True)
        async with aiohttp.ClientSession(connector=connector, headers=self._headers) as session:
            try:
                while True:
                    yield session
            finally:
                del self._sessions[loop]

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def shield(self, work: Work) -> None:
        await asyncio.shield(self.spawn(work))

    def spawner(self) -> Callable[[Work], object]:
        loop = asyncio.get_running_loop()
        return lambda work: loop.call_soon_threadsafe(self.spawn, work)

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task on the running loop. `close` waits for it."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def start(self, loop: Callable[[Sleep], Work]) -> Callable[[], object]:
        return asyncio.create_task(loop(asyncio.sleep)).cancel

    async def close(self) -> None:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(0)  # lets spawned work become tasks
        while running := [task for task in self._tasks.copy() if task.get_loop() is loop]:
            await asyncio.wait(running)
        if loop in self._sessions:
            await self._sessions[loop].aclose()
