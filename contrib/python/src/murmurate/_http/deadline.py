"""Timeouts that count the wait for a node, and not the wait for this process.

A call waits in short steps. A step that ends late is a stall: the process was waiting for its own event loop, the GIL
or a CPU. A stall does not count toward the timeout, and neither does the time between two waits.
"""

import time
from typing import Self

# A step that stalls is not counted at all, so steps are short. The rest of a wait then still counts.
_STEPS_PER_TIMEOUT = 40
# Even an idle process wakes up this much too late.
_TIMER_ERROR = 0.002
# A process that always stalls must still notice a hung node. So a wait that is overdue in real time ends after this
# many stalls. An event loop needs up to six turns to connect with TLS, and each turn can be a stall.
# A stall can also last for two turns. If every turn takes a second, a hung node is noticed after about 16 seconds.
MAX_STALLS = 8
# For a wait that depends on other threads or calls, which stall too.
MAX_SHARED_STALLS = 3 * MAX_STALLS


class Deadline:
    """The time for which a call may still wait. A deadline for a part of the call also counts toward the whole."""

    __slots__ = ("_whole", "left", "step")

    def __init__(self, seconds: float, whole: "Deadline | None" = None) -> None:
        self.left = seconds
        self.step: float = whole.step if whole else seconds / _STEPS_PER_TIMEOUT
        self._whole = whole

    def halfway(self) -> "Deadline":
        return Deadline(self.left / 2, self)

    def spend(self, seconds: float) -> None:
        self.left -= seconds
        if self._whole:
            self._whole.spend(seconds)


class Wait:
    """A wait for one event, such as a connection or an answer. Leaving its `with` block counts the last step."""

    def __init__(self, deadline: Deadline, max_stalls: int = MAX_STALLS) -> None:
        self._deadline = deadline
        self._max_stalls = max_stalls
        self._stalls = 0
        self._step = 0.0
        self._step_began = 0.0
        self._overdue_at = time.monotonic() + deadline.left

    @classmethod
    def since(cls, began: float, deadline: Deadline) -> Self:
        """Returns a wait whose first step has begun already."""
        wait = cls(deadline)
        wait._step = min(deadline.left, deadline.step)
        wait._step_began = began
        wait._overdue_at = began + deadline.left
        return wait

    def next_step(self) -> float:
        """Returns the seconds to wait before the next call. Raises TimeoutError."""
        # A step that began earlier may have looked for the event too soon, and stalled afterwards.
        was_overdue = self._step_began >= self._overdue_at
        self.end_step()
        deadline = self._deadline
        if was_overdue and self._stalls >= self._max_stalls:
            deadline.spend(max(deadline.left, 0))
        if deadline.left <= 0:
            raise TimeoutError("timed out")
        self._step = min(deadline.left, deadline.step)
        return self._step

    def note_progress(self) -> None:
        """Records a sign that the node is not hung."""
        self._stalls = 0

    def end_step(self) -> None:
        now = time.monotonic()
        if self._step:
            elapsed = now - self._step_began
            tolerance = max(self._deadline.step / 5, _TIMER_ERROR)
            if elapsed <= self._step + tolerance:
                self._deadline.spend(elapsed)
            else:
                self._stalls += 1
        self._step = 0.0
        self._step_began = now

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end_step()
