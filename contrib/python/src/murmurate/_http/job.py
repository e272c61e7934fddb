"""Runs blocking work where it waits for none of the application's event loops, greenlets or thread pools."""

import _thread
import os
import socket
import sys
import time
from collections.abc import Callable
from types import ModuleType
from typing import Any, Generic, TypeVar

T = TypeVar("T")

_MIN_POLL_SECONDS = 0.001
_MAX_POLL_SECONDS = 0.05


def unpatched(module: ModuleType, name: str) -> Any:
    """Returns a function or class as it was before gevent's patches."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module.__name__, name) if monkey else getattr(module, name)


class Job(Generic[T]):
    """Work on a new thread of the operating system, which does not keep the process alive.

    Callers poll it, because no lock or event can wake threads, greenlets and event loops alike.
    """

    def __init__(self, work: Callable[[], T]) -> None:
        self._pid = os.getpid()
        self._began = time.monotonic()
        self._done = False
        self._error: Exception | None = None
        try:
            unpatched(_thread, "start_new_thread")(self._run_on_thread, (work,))
        except RuntimeError:  # the process is exiting or has too many threads
            self._run(work)

    def is_running(self) -> bool:
        """It is false in a forked child, which lacks the thread."""
        return not self._done and self._pid == os.getpid()

    def age(self) -> float:
        return time.monotonic() - self._began

    def poll_interval(self) -> float:
        return min(_MIN_POLL_SECONDS + self.age() / 4, _MAX_POLL_SECONDS)

    def result(self) -> T:
        """Returns or raises what the work did. Raises OSError if the work has not ended."""
        if not self._done:
            raise OSError("interrupted by a fork")
        if self._error:
            raise self._error
        return self._result

    def _run_on_thread(self, work: Callable[[], T]) -> None:
        self._run(work)
        # A patched socket gives its thread an event loop, whose descriptors would outlive the thread.
        if unpatched(socket, "socket") is not socket.socket:
            sys.modules["gevent"].get_hub().destroy(destroy_loop=True)

    def _run(self, work: Callable[[], T]) -> None:
        try:
            self._result = work()
        except Exception as error:  # noqa: BLE001 (result raises it)
            self._error = error
        self._done = True
