"""Notices that some admissions are slow, for example because the owner of their keys hangs."""

import time

from ._http import MAX_CONNECTIONS

# Far longer than a node needs unless it waits for an owner, a disk or a token's issuer.
_SLOW_SECONDS = 0.05
# How long admissions go alone after a slow one.
_REMEMBERED_FOR = 5.0
# With more requests in flight, the node itself is probably slow. Batches cost it less, and need fewer connections.
_MAX_IN_FLIGHT = MAX_CONNECTIONS * 3 // 4


class Stalls:
    """A node answers a batch whole, so one slow admission would hold up the others. Any thread can use it."""

    def __init__(self) -> None:
        # When each request in flight was sent, by the idle clock.
        self._sent_at: dict[object, float] = {}
        self._stalled_until = 0.0
        self._cpu = 0.0
        self._cpu_read_at = 0.0

    def begin(self) -> object:
        """Records that a request is being sent, and returns the argument for `end`."""
        request = object()
        self._sent_at[request] = self._idle_clock()
        return request

    def end(self, request: object) -> None:
        now = self._idle_clock()
        if now - self._sent_at.pop(request, now) >= _SLOW_SECONDS:
            self._stalled_until = time.monotonic() + _REMEMBERED_FOR

    def room_to_go_alone(self) -> int:
        """Returns how many admissions should now get a request of their own."""
        now = self._idle_clock()
        for request, sent_at in self._sent_at.copy().items():
            if now - sent_at < _SLOW_SECONDS:
                break
            self._stalled_until = time.monotonic() + _REMEMBERED_FOR
            if now - sent_at >= _REMEMBERED_FOR:  # a request of a stopped loop or of a parent process never ends
                self.end(request)
        if time.monotonic() >= self._stalled_until:
            return 0
        return max(_MAX_IN_FLIGHT - len(self._sent_at), 0)

    def _idle_clock(self) -> float:
        """Leaves out the time for which this process computes. A busy application reads even prompt answers late."""
        now = time.monotonic()
        if now - self._cpu_read_at >= _SLOW_SECONDS / 10:  # it takes a system call
            self._cpu = time.process_time()
            self._cpu_read_at = now
        return now - self._cpu
