"""Sends requests from threads or greenlets."""

import os
import time
from collections import deque
from contextlib import suppress

from . import IDLE_SECONDS, MAX_CONNECTIONS
from .attempt import Attempt, connect_failure, exchange_failure, reject_idle_timeout
from .deadline import Deadline
from .request import Origin, Requests
from .response import Response, ResponseReader
from .streams import TCPStream, TLSStream, dial

# It has the process ID, because a forked child must not use its parent's connections.
_Key = tuple[int, Origin, str]
# Connections with the times at which they expire, oldest first.
_Idle = deque[tuple[TCPStream, float]]


class BlockingPool:
    """Connections that threads share. It has no lock, which a fork or gevent's patches could break."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self._idle: dict[_Key, _Idle] = {}

    def send(self, url: str, body: bytes | None, attempt: Attempt) -> Response:
        """Is `Runtime.send`."""
        origin, request = self._requests.encode(url, body)
        key = (os.getpid(), origin, attempt.address)
        idle = self._idle.get(key)
        reused = _take(idle, time.monotonic()) if idle and attempt.may_reuse else None
        try:
            stream = reused or self._connect(origin, attempt)
        except OSError as error:
            raise connect_failure(error) from error

        reader = ResponseReader()
        response = None
        try:
            response = _exchange(stream, reader, request, attempt.answer_by)
        except OSError as error:
            raise exchange_failure(error, reused=reused is not None) from error
        finally:
            if response and reader.reusable:
                self._keep(key, stream)
            else:
                stream.close()
        if reused:
            reject_idle_timeout(response)
        return response

    def close(self) -> None:
        """Closes the idle connections."""
        for idle in self._idle.copy().values():
            with suppress(IndexError):
                while True:
                    stream, _ = idle.pop()
                    stream.close()

    def _keep(self, key: _Key, stream: TCPStream) -> None:
        idle = self._idle.get(key)
        if idle is None:
            self._forget_unused()
            idle = self._idle.setdefault(key, deque())
        if len(idle) < MAX_CONNECTIONS:
            idle.append((stream, time.monotonic() + IDLE_SECONDS))
        else:
            stream.close()

    def _forget_unused(self) -> None:
        """A name can get new addresses without end. A stream closes when it is dropped."""
        now = time.monotonic()
        for key, idle in self._idle.copy().items():
            if all(expires_at <= now for _, expires_at in idle.copy()):
                self._idle.pop(key, None)

    def _connect(self, origin: Origin, attempt: Attempt) -> TCPStream:
        deadline = attempt.connect_by
        context = self._requests.tls() if origin.secure else None
        connected = dial(attempt.address, origin.port, deadline)
        try:
            stream = TLSStream(connected, context, origin.host, deadline) if context else TCPStream(connected)
            stream.require_open()
        except BaseException:
            connected.close()
            raise
        return stream


def _take(idle: _Idle, now: float) -> TCPStream | None:
    while True:
        try:
            stream, expires_at = idle.pop()
        except IndexError:
            return None
        if now < expires_at and stream.is_usable():
            return stream
        stream.close()


def _exchange(stream: TCPStream, reader: ResponseReader, request: bytes, deadline: Deadline) -> Response:
    # A proxy may refuse a large call and hang up before it has all of it. Its answer says that this is no outage.
    with suppress(ConnectionError):
        stream.write(request, deadline)
    response = None
    while response is None:
        response = reader.feed(stream.read(deadline))
    return response
