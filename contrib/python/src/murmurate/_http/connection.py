"""One connection of an event loop."""

import asyncio
import math
import select
from collections.abc import Callable
from functools import partial
from time import monotonic
from typing import cast

from . import IDLE_SECONDS, READ_BYTES
from .deadline import Deadline, Wait
from .response import Response, ResponseError, ResponseReader


class Connection(asyncio.BufferedProtocol):
    """It closes itself after any failure, and when it has been idle for too long.

    It has its own buffer because asyncio would otherwise allocate 256 KiB for each read.
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._buffer = memoryview(bytearray(READ_BYTES))
        self._reader = ResponseReader()
        self._answer: asyncio.Future[Response] | None = None
        # Nearly every answer arrives within the first step, so a Wait is made only when that step ends.
        self._wait: Wait | None = None
        self._unsent = 0
        self._closed = False
        # When a step of the wait ends, or the idle connection expires. The timer never fires later than that.
        self._deadline = math.inf
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at = math.inf

    def exchange(self, request: bytes, answer_by: Deadline) -> asyncio.Future[Response]:
        """Sends a request. The future fails with OSError. Whoever cancels it must close the connection."""
        if self._closed:
            raise ConnectionError("the server closed the connection")
        answer: asyncio.Future[Response] = self._loop.create_future()
        self._answer = answer
        self._answer_by = answer_by
        self._wait = None
        self._sent_at = monotonic()
        self._transport.write(request)
        self._set_deadline(self._sent_at + min(answer_by.left, answer_by.step))
        return answer

    async def require_open(self) -> None:
        """Raises ConnectionError if the server has closed a new connection."""
        # The loop has yet to read what has arrived, which may be TLS session tickets or the end.
        while not self._has_ended() and self._is_readable():
            await asyncio.sleep(0)
        if self._has_ended():
            raise ConnectionError

    def is_usable(self) -> bool:
        """Whether an idle connection can carry a request."""
        if self._has_ended() or monotonic() >= self._deadline:
            return False
        # A loop that was blocked or not running has yet to notice that the server has closed the connection.
        return not self._is_readable()

    def close(self, error: Exception | None = None) -> None:
        if self._closed:
            return
        self._closed = True
        self._transport.abort()
        if self._timer:
            self._timer.cancel()
        if self._answer and not self._answer.done():
            self._current_wait().end_step()
            self._answer.set_exception(error or ConnectionError("the connection was closed"))
        self._answer = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._is_readable = _readability_test(transport.get_extra_info("socket").fileno())

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        answer = self._answer
        if answer is None or answer.done():  # no request waits for these bytes
            self.close()
            return
        try:
            response = self._reader.feed(self._buffer[:nbytes].tobytes())
        except ResponseError as error:
            self.close(error)
            return
        if response is None:
            self._current_wait().note_progress()
            return

        now = monotonic()
        elapsed = now - self._sent_at
        if self._wait is None and elapsed <= self._answer_by.step:
            self._answer_by.spend(elapsed)
        else:
            self._current_wait().end_step()
        self._answer = None
        answer.set_result(response)
        # A proxy may refuse a large call before all of it has been sent.
        if self._reader.reusable and not self._transport.get_write_buffer_size():
            self._set_deadline(now + IDLE_SECONDS)
        else:
            self.close()

    def eof_received(self) -> None:
        self.buffer_updated(0)

    def connection_lost(self, exc: Exception | None) -> None:
        self.close(exc)

    def _has_ended(self) -> bool:
        return self._closed or self._transport.is_closing()

    def _current_wait(self) -> Wait:
        if self._wait is None:
            self._wait = Wait.since(self._sent_at, self._answer_by)
        return self._wait

    def _begin_step(self) -> None:
        wait = self._current_wait()
        unsent = self._transport.get_write_buffer_size()
        if unsent < self._unsent:  # a large request takes many turns of the loop
            wait.note_progress()
        self._unsent = unsent
        try:
            seconds = wait.next_step()
        except TimeoutError as error:
            self.close(error)
        else:
            self._set_deadline(monotonic() + seconds)

    def _set_deadline(self, deadline: float) -> None:
        """Keeps an earlier timer, since that is much cheaper than a new one for each request."""
        self._deadline = deadline
        if deadline < self._timer_at:
            if self._timer:
                self._timer.cancel()
            self._timer = self._loop.call_later(deadline - monotonic(), self._check_deadline)
            self._timer_at = deadline

    def _check_deadline(self) -> None:
        is_due = self._deadline <= self._timer_at
        self._timer_at = math.inf
        if not is_due:
            self._set_deadline(self._deadline)
        elif self._answer and not self._has_ended():
            self._begin_step()
        else:
            self.close()


def _readability_test(descriptor: int) -> Callable[[], object]:
    """Windows has no poll, and elsewhere select fails for a high descriptor."""
    if not hasattr(select, "poll"):
        return lambda: select.select([descriptor], [], [], 0)[0]
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    return partial(poller.poll, 0)
