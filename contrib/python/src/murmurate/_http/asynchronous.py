"""Sends requests from event loops."""

import asyncio
import os
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import asynccontextmanager

from . import MAX_CONNECTIONS
from .attempt import Attempt, connect_failure, exchange_failure, reject_idle_timeout
from .connection import Connection
from .deadline import MAX_SHARED_STALLS, Deadline, Wait
from .request import Origin, Requests
from .response import Response

# Connections belong to an event loop, and a forked child must not use those of its parent.
_Key = tuple[int, asyncio.AbstractEventLoop, Origin, str]


class AsyncPool:
    """Connections for any number of event loops."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self._groups: dict[_Key, _Group] = {}

    async def send(self, url: str, body: bytes | None, attempt: Attempt) -> Response:
        """Is `Runtime.send`."""
        origin, request = self._requests.encode(url, body)
        key = (os.getpid(), asyncio.get_running_loop(), origin, attempt.address)
        group = self._groups.get(key) or await self._add_group(key)
        try:
            if not group.take_place():
                await group.wait_for_place(attempt.connect_by)
            reused = group.pop_idle() if attempt.may_reuse else None
            connection = reused or await group.connect(attempt.connect_by)
        except OSError as error:
            raise connect_failure(error) from error
        try:
            response = await connection.exchange(request, attempt.answer_by)
        except OSError as error:
            raise exchange_failure(error, reused=reused is not None) from error
        except BaseException:
            connection.close()  # the answer to a canceled call may still arrive
            raise
        finally:
            group.release(connection)
        group.answers += 1
        if reused:
            reject_idle_timeout(response)
        return response

    async def close(self) -> None:
        """Closes the running loop's connections. One that carries a call is closed after it."""
        for key in self._groups.copy():
            if key[:2] == (os.getpid(), asyncio.get_running_loop()):
                await self._groups.pop(key).lifetime.aclose()
        await asyncio.sleep(0)  # a transport closes its socket in the next turn

    async def _add_group(self, key: _Key) -> "_Group":
        pid, loop, origin, address = key
        for other, group in self._groups.copy().items():
            # A name can get new addresses without end.
            is_abandoned = other[:3] == (pid, loop, origin) and group.is_unused()
            if is_abandoned or other[1].is_closed():
                self._groups.pop(other, None)
        group = _Group(origin, address, self._requests)
        self._groups[key] = group
        await anext(group.lifetime)
        return group


class _Group:
    """One loop's connections to one IP address. A call holds its place until `release`, or until `connect` fails.

    Calls wait only while no place is free.
    """

    def __init__(self, origin: Origin, address: str, requests: Requests) -> None:
        self._origin = origin
        self._requests = requests
        self._address = address
        self._idle: list[Connection] = []
        self._free = MAX_CONNECTIONS
        self._waiters: deque[asyncio.Future[None]] = deque()
        self._closed = False
        self.answers = 0
        self.lifetime = self._close_at_end()

    def is_unused(self) -> bool:
        return self._free == MAX_CONNECTIONS and not any(connection.is_usable() for connection in self._idle)

    def take_place(self) -> bool:
        """Takes a place if that needs no wait."""
        if not self._free:
            return False
        self._free -= 1
        return True

    async def wait_for_place(self, deadline: Deadline) -> None:
        waiter = asyncio.get_running_loop().create_future()
        # While the node answers the calls ahead, it is the stalls that hold this one up.
        async with _timeout(Wait(deadline, MAX_SHARED_STALLS), progress=lambda: self.answers):
            self._waiters.append(waiter)
            try:
                await waiter
            except asyncio.CancelledError:
                if not waiter.cancelled():  # the call was canceled just after it was given a place
                    self._give_up_place()
                raise

    async def connect(self, deadline: Deadline) -> Connection:
        host, port, secure = self._origin
        connection = None
        try:
            context = self._requests.tls() if secure else None
            name = host.rstrip(".") if secure else None
            async with _timeout(Wait(deadline)):
                _, connection = await asyncio.get_running_loop().create_connection(
                    Connection, self._address, port, ssl=context, server_hostname=name
                )
                await connection.require_open()
        except BaseException:
            if connection:
                connection.close()
            self._give_up_place()
            raise
        return connection

    def release(self, connection: Connection) -> None:
        if self._closed:
            connection.close()
        else:
            self._idle.append(connection)
        self._give_up_place()

    def pop_idle(self) -> Connection | None:
        while self._idle:
            connection = self._idle.pop()
            if connection.is_usable():
                return connection
            connection.close()
        return None

    def _give_up_place(self) -> None:
        while self._waiters:
            waiter = self._waiters.popleft()
            if not waiter.cancelled():
                waiter.set_result(None)
                return
        self._free += 1

    async def _close_at_end(self) -> AsyncGenerator[None, None]:
        """It is a generator because a loop closes those when it shuts down."""
        try:
            yield
        finally:
            self._closed = True
            while self._idle:
                self._idle.pop().close()


@asynccontextmanager
async def _timeout(wait: Wait, progress: Callable[[], int] = lambda: 0) -> AsyncIterator[None]:
    """Is `asyncio.timeout` for a wait in steps. `progress` counts signs that the node is not hung."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def end_step(progress_before: int) -> None:
        nonlocal timer
        if progress() != progress_before:
            wait.note_progress()
        try:
            timer = loop.call_later(wait.next_step(), end_step, progress())
        except TimeoutError:
            timeout.reschedule(loop.time())

    with wait:
        async with asyncio.timeout(None) as timeout:
            timer = loop.call_later(wait.next_step(), end_step, progress())
            try:
                yield
            finally:
                timer.cancel()
