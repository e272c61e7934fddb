"""The counters of one limit, in bounded memory."""

import os
import threading
from collections.abc import Hashable

from .._denials import forget_denials
from .log import Log

_MAX_BYTES = 8 << 20
# Upper estimates for a log with its key, and for each of its entries.
_LOG_BYTES = 700
_ENTRY_BYTES = 18


class Table:
    """Each limit has its own, so that a flood of invented keys cannot flush another limit's counters."""

    def __init__(self) -> None:
        # Its holder must not wait or log: a lock from before gevent's patch blocks every greenlet.
        self.lock = threading.Lock()
        self._logs: dict[Hashable, Log] = {}
        self._bytes = 0  # an upper bound, which only make_room_locked lowers

    def log_locked(self, key: Hashable, limit: int, period: int, now: int) -> Log:
        """Returns a key's current log, to which the caller may add one entry."""
        log = self._logs.get(key)
        if log is None:
            log = self._logs[key] = Log(period)
            self._bytes += _LOG_BYTES
        self._bytes += _ENTRY_BYTES
        log.limit = limit
        log.expire(now)
        return log

    def make_room_locked(self, now: int) -> None:
        """If the table may be full, frees a quarter of it. It keeps the keys that have used most of their limit."""
        if self._bytes < _MAX_BYTES:
            return
        self._bytes = 0
        for log in self._logs.values():
            log.expire(now)
            self._bytes += _size(log)
        # The sort is stable, so the oldest of equals goes first.
        for key, log in sorted(self._logs.items(), key=lambda item: item[1].used / item[1].limit):
            if log.used and self._bytes <= _MAX_BYTES * 3 // 4:
                break
            del self._logs[key]
            self._bytes -= _size(log)


def _size(log: Log) -> int:
    return _LOG_BYTES + _ENTRY_BYTES * log.entries


_tables: dict[tuple[frozenset[str], str], Table] = {}
if hasattr(os, "register_at_fork"):
    # Another thread of the parent may have held a lock, in the middle of a change.
    os.register_at_fork(after_in_child=_tables.clear)


def table_of(urls: frozenset[str], name: str) -> Table:
    """Returns the table that stands in for a limit's counters at these nodes."""
    return _tables.get((urls, name)) or _tables.setdefault((urls, name), Table())


def reset_local_counts() -> None:
    """Clears what one-line limits have counted in this process, and the denials that it has cached.

    Call it between tests that run without a node. The counters of nodes stay as they are.
    """
    _tables.clear()
    forget_denials()
