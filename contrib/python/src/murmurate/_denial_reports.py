"""Tells the nodes how often a client has answered from a cached denial, for their metrics, `top` and `why`."""

import math
import os
import threading
from collections import OrderedDict
from dataclasses import dataclass
from time import monotonic

from ._fields import with_field
from ._runtime import Sleep
from ._threads import ThreadRuntime, run
from ._transport import Transport

# The route and the text of a call.
Identity = tuple[str, bytes]

MAX_IDENTITIES = 1024
# The most that a node takes in one report.
_MAX_COUNT = 1000
_REPORT_AFTER = 1.0
_POLL_SECONDS = 0.002


@dataclass(slots=True)
class _Report:
    denied_by: tuple[str, ...]
    due_at: float
    count: int = 0
    is_finished: bool = False


class DenialReporter:
    """The unreported answers of one client in one process. Any thread can use it.

    A thread sends them, and exists only while there are some. AsyncClient has one too, because an event loop
    may end with its request. So no caller waits for a report, and none can cancel one.
    """

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._pid = os.getpid()
        # Its holder must not wait: a lock from before gevent's patch blocks every greenlet.
        # It is reentrant, because a finalizer may use the client.
        self._lock = threading.RLock()
        # In the order in which they are due.
        self._reports: OrderedDict[Identity, _Report] = OrderedDict()
        self._sending: _Report | None = None
        # Wakes the thread. It is None while there is no thread.
        self._wake: threading.Event | None = None

    def count(self, identity: Identity, denied_by: tuple[str, ...]) -> bool:
        """Counts an answer. Returns False if no report can take it, so that a node must give it."""
        with self._lock:
            report = self._reports.get(identity)
            if report is None:
                if len(self._reports) >= MAX_IDENTITIES:
                    return False
                report = _Report(denied_by, due_at=monotonic() + _REPORT_AFTER)
                self._reports[identity] = report
            elif report.count >= _MAX_COUNT or report.denied_by != denied_by:
                return False
            report.count += 1
        if self._wake is None:
            self._run_thread()
        return True

    def hurry(self, identity: Identity) -> None:
        """Has the report for a call sent now, if there is one."""
        with self._lock:
            report = self._reports.get(identity)
            if report is None:
                return
            report.due_at = -math.inf
            self._reports.move_to_end(identity, last=False)
        self._run_thread()

    async def flush(self, sleep: Sleep, timeout: float) -> None:
        """Has all reports sent now, and waits for them."""
        with self._lock:
            awaited = list(self._reports.values())
            if self._sending:
                awaited.append(self._sending)
            for report in awaited:
                report.due_at = -math.inf
        if not awaited:
            return
        self._run_thread()
        deadline = monotonic() + timeout
        while self._wake and monotonic() < deadline and not all(report.is_finished for report in awaited):
            await sleep(_POLL_SECONDS)

    def _run_thread(self) -> None:
        """Wakes the thread, or starts it."""
        with self._lock:
            is_running = self._wake is not None
            # A new event for each thread, since gevent may have patched the module after the last one.
            wake = self._wake = self._wake or threading.Event()
        if is_running:
            wake.set()
            return
        try:
            threading.Thread(target=self._send_all, args=(wake,), name="murmurate-denials", daemon=True).start()
        except RuntimeError:  # the process is exiting or has too many threads; the next answer retries
            self._wake = None

    def _send_all(self, wake: threading.Event) -> None:
        runtime = ThreadRuntime(self._transport.requests)
        try:
            # Under gevent this thread is a greenlet, which also goes on in a forked child.
            while os.getpid() == self._pid:
                wake.clear()
                with self._lock:
                    if not self._reports:
                        self._wake = None
                        return
                    identity, report = next(iter(self._reports.items()))
                    seconds = report.due_at - monotonic()
                    if seconds <= 0:
                        self._sending = self._reports.pop(identity)
                if seconds > 0:
                    wake.wait(seconds)
                else:
                    self._send(runtime, identity, report)
        finally:
            run(runtime.close())

    def _send(self, runtime: ThreadRuntime, identity: Identity, report: _Report) -> None:
        route, text = identity
        body = with_field(text, "cached_denials", {"count": report.count, "denied_by": report.denied_by})
        run(self._transport.tell(runtime, route, body))
        report.is_finished = True
        self._sending = None
