"""Answers a call that is far over its limit with a recent denial, so that a flood costs no calls to a node.

A node says in `cache_ms` for how long a denial holds. It knows all the exceptions, so there are none here.
"""

import json
import math
import os
from collections import OrderedDict, deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from time import monotonic
from typing import Any

from ._denial_reports import MAX_IDENTITIES, DenialReporter, Identity
from ._fields import JSON
from ._runtime import Sleep
from ._transport import Transport

# Returns a new copy of a cached decision, as it stands at that moment.
Copy = Callable[[], JSON]

# A denial is kept once its call has had so many within a second.
_HOT_DENIALS = 20
_HOT_SECONDS = 1.0
_MAX_CALL_BYTES = 4 << 10
_WAITS = ("retry_after_ms", "reset_after_ms", "next_unit_ms")

# No denial that was requested until then is used. One time serves all clients, because a test
# resets its counters through another client than that of its application.
_forgotten_until = -math.inf


def forget_denials() -> None:
    """Ends the cached denials of this process, and those that are on their way. Call it after counters have changed."""
    global _forgotten_until
    _forgotten_until = monotonic()


def take_cache_ms(decision: Any) -> int:
    """Removes the field from a node's decision, so that the application does not see it. Returns 0 if there is none."""
    cache_ms: int = decision.pop("cache_ms", 0)
    return cache_ms


@dataclass(frozen=True, slots=True)
class _Denial:
    answer: object
    denied_by: tuple[str, ...]
    sent_at: float
    expires_at: float


@dataclass(slots=True)
class _Entry:
    """What is known about one call."""

    denied_at: deque[float] = field(default_factory=lambda: deque(maxlen=_HOT_DENIALS))
    denial: _Denial | None = None


class Denials:
    """The denials of one client, by the route and the text of their calls. The text lacks an id that we have added.

    Threads share it without a lock, which a fork could break. A race costs at most some calls to a node.
    """

    def __init__(self, transport: Transport, timeout: float) -> None:
        self._transport = transport
        self._timeout = timeout
        # The call that a node has denied last is at the end.
        self._entries: OrderedDict[Identity, _Entry] = OrderedDict()
        self._idle_at = 0.0
        # By process ID, because a forked child must not report its parent's counts.
        self._reporters: dict[int, DenialReporter] = {}

    def find(self, route: str, text: bytes) -> Any:
        """Returns the cached answer to a call and counts it, or returns None if the call must go to a node."""
        if not self._entries:
            return None
        now = monotonic()
        if now > self._idle_at:
            self._entries.clear()
            return None
        identity = (route, text)
        entry = self._entries.get(identity)
        denial = entry.denial if entry else None
        if entry is None or denial is None:
            return None

        reporter = self._reporter()
        holds = denial.sent_at > _forgotten_until and now < denial.expires_at
        if not holds or not reporter.count(identity, denial.denied_by):
            entry.denial = None
            reporter.hurry(identity)
            return None
        # In a continuing flood, the next denial from a node is then kept at once.
        entry.denied_at.append(now)
        self._idle_at = now + _HOT_SECONDS
        return denial.answer

    def note(
        self, route: str, text: bytes, decision: JSON, cache_ms: int, sent_at: float, answer: Callable[[Copy], object]
    ) -> None:
        """Takes a node's denial. If it is kept, `answer` is called once, to make what `find` will return."""
        if len(text) > _MAX_CALL_BYTES:
            return
        now = monotonic()
        self._idle_at = now + _HOT_SECONDS
        entry = self._entries.pop((route, text), None) or _Entry()
        self._entries[route, text] = entry
        if len(self._entries) > MAX_IDENTITIES:
            with suppress(KeyError):  # another thread has cleared them
                self._entries.popitem(last=False)

        entry.denied_at.append(now)
        is_hot = len(entry.denied_at) == _HOT_DENIALS and now - entry.denied_at[0] <= _HOT_SECONDS
        if is_hot:
            expires_at = sent_at + cache_ms / 1000
            entry.denial = _Denial(answer(_copier(decision, now)), tuple(decision["denied_by"]), sent_at, expires_at)

    async def report(self, sleep: Sleep) -> None:
        """Waits until the cached answers so far have been reported, but no longer than the client's timeout."""
        if reporter := self._reporters.get(os.getpid()):
            await reporter.flush(sleep, self._timeout)

    def _reporter(self) -> DenialReporter:
        pid = os.getpid()
        return self._reporters.get(pid) or self._reporters.setdefault(pid, DenialReporter(self._transport))


def _copier(decision: JSON, arrived_at: float) -> Copy:
    text = json.dumps({**decision, "source": "denied_cache"})

    def copy() -> JSON:
        copied: dict[str, Any] = json.loads(text)
        elapsed_ms = int((monotonic() - arrived_at) * 1000)
        for part in (copied, *copied["limits"]):
            for name in _WAITS:
                if part.get(name, 0) > 0:  # a negative wait means never
                    part[name] = max(part[name] - elapsed_ms, 1)
        return copied

    return copy
