"""Lets the admissions that begin in one turn of an event loop share a request."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from ._errors import RefusedError, UnavailableError
from ._fields import JSON
from ._stalls import Stalls
from ._tasks import TaskRuntime
from ._transport import ADMIT, ADMIT_BATCH, SMALL_CALL_BYTES, Transport

T = TypeVar("T")

_ENVELOPE = b'{"admissions":[%b]}'
# A batch stays a small call, so that large requests that fill a node's memory cannot hold it up.
# That also keeps it far below a node's maximum of 128 admissions.
_ROOM = SMALL_CALL_BYTES - len(_ENVELOPE)
# How long admissions go alone after a proxy has refused the route.
_REFUSED_FOR = 60.0


@dataclass(slots=True)
class _Waiting:
    body: bytes
    parse: Callable[[JSON], object]
    answer: asyncio.Future[Any]
    """It is canceled if the caller is."""


class Batcher:
    def __init__(self, runtime: TaskRuntime, transport: Transport) -> None:
        self._runtime = runtime
        self._transport = transport
        # By event loop, and by whether the calls may be repeated at another node.
        self._queues: dict[tuple[asyncio.AbstractEventLoop, bool], list[_Waiting]] = {}
        self._refused_until = 0.0
        self._stalls = Stalls()
        # The numbers of the latest admission, and of the latest one that went alone and has ended.
        # Threads may race for them, which costs at most a batch or a turn.
        self._latest = 0
        self._ended_alone = -1

    async def admit(self, body: bytes, parse: Callable[[JSON], T], *, idempotent: bool) -> T:
        """Returns the answer to a call to /v1/admit, which may have been part of a batch."""
        if len(body) > _ROOM // 2 or time.monotonic() < self._refused_until:
            return await self._transport.post(ADMIT, body, parse, idempotent=idempotent, skip_hung=True)
        # While requests come one at a time, waiting for others would only cost a turn of the loop.
        expects_others = self._ended_alone != self._latest
        self._latest += 1
        number = self._latest
        if expects_others:
            answer = await self._join(body, parse, idempotent)
            if answer is not None:
                return answer

        request = self._stalls.begin()
        try:
            return await self._transport.post(ADMIT, body, parse, idempotent=idempotent, skip_hung=True)
        finally:
            self._stalls.end(request)
            self._ended_alone = number

    async def _join(self, body: bytes, parse: Callable[[JSON], T], idempotent: bool) -> T | None:
        """Returns the answer from a batch, or None if the call must go alone."""
        loop = asyncio.get_running_loop()
        answer: asyncio.Future[T | None] = loop.create_future()
        queue = self._queues.setdefault((loop, idempotent), [])
        queue.append(_Waiting(body, parse, answer))
        if len(queue) == 1:
            # The first caller lets the others join. If none does, it has needed no task or timer.
            try:
                await asyncio.sleep(0)
            except asyncio.CancelledError:
                answer.cancel()
                raise
            finally:
                del self._queues[loop, idempotent]
                self._flush(queue, idempotent)
        return await answer

    def _flush(self, queue: list[_Waiting], idempotent: bool) -> None:
        wanted = [call for call in queue if not call.answer.cancelled()]
        alone = self._stalls.room_to_go_alone()
        for call in wanted[:alone]:
            call.answer.set_result(None)
        for batch in _pack(wanted[alone:]):
            if len(batch) == 1:
                batch[0].answer.set_result(None)
            else:
                # A task of its own, so that a canceled caller does not take the request with it.
                task = self._runtime.spawn(self._send(batch, idempotent))
                task.add_done_callback(partial(_deliver, batch))

    async def _send(self, batch: list[_Waiting], idempotent: bool) -> list[object]:
        """Returns an answer, an error or None for each call."""

        def parse(body: JSON) -> list[object]:
            pairs = zip(batch, body["results"], strict=True)
            # A refused call was not charged. Sent alone, it gets an error that does not speak of the batch.
            return [None if "error" in result else call.parse(result) for call, result in pairs]

        body = _ENVELOPE % b",".join([call.body for call in batch])
        request = self._stalls.begin()
        try:
            return await self._transport.post(ADMIT_BATCH, body, parse, idempotent=idempotent, skip_hung=True)
        except UnavailableError as error:
            return [UnavailableError(str(error), error.maybe_applied) for _ in batch]
        except RefusedError as error:
            if error.status != 400:  # a 400 may be due to one of the calls
                self._refused_until = time.monotonic() + _REFUSED_FOR
            return [None] * len(batch)
        finally:
            self._stalls.end(request)


def _pack(queue: list[_Waiting]) -> list[list[_Waiting]]:
    """Divides calls into batches."""
    batches: list[list[_Waiting]] = []
    room = 0
    for call in queue:
        size = len(call.body) + len(b",")
        if size > room:
            batches.append([])
            room = _ROOM
        batches[-1].append(call)
        room -= size
    return batches


def _deliver(batch: list[_Waiting], task: asyncio.Task[list[object]]) -> None:
    """Wakes every caller, however the task has ended."""
    for index, call in enumerate(batch):
        if task.cancelled():
            call.answer.cancel()
        if call.answer.cancelled():
            continue
        outcome = task.exception() or task.result()[index]
        if isinstance(outcome, BaseException):
            call.answer.set_exception(outcome)
        else:
            call.answer.set_result(outcome)
