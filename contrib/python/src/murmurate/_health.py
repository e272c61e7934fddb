"""Whether a node answers, and the probe that finds out."""

import logging
import os
import threading
import time
from contextlib import suppress

from ._endpoint import Endpoint
from ._errors import UnavailableError
from ._http.deadline import Deadline
from ._threads import ThreadRuntime, run

log = logging.getLogger("murmurate")

# How many requests in a row must get no response before a node is down.
_DOWN_AFTER = 3
_PROBE_INTERVAL = 0.25
# How long a failed node is tried last, even if it says that it is ready.
_MIN_REST = 1.0


class Health:
    """What one process knows about one node. Any thread can use it.

    After a failed call the node is probed until it is ready. It is down once several requests in a row have had no
    response, and one of them was a probe. Calls alone prove nothing: a caller could make them fail, and so switch
    off everybody's limits.

    The probe has its own thread and connection, also for AsyncClient, because an event loop may be blocked by
    a handler or end with its request.
    """

    def __init__(self, endpoint: Endpoint, timeout: float) -> None:
        self.url = endpoint.url
        self.endpoint = endpoint
        self._pid = os.getpid()
        self._timeout = timeout
        self._closed = threading.Event()
        # Reentrant, because a log handler or a finalizer may use the client.
        self._lock = threading.RLock()
        self._failed_at: float | None = None
        self._probing = False
        self._answered_at = 0.0
        # These three cover the time since the last response.
        self._unanswered = 0
        self._probe_error: str | None = None
        self._probe_waited = False

    @property
    def failed(self) -> bool:
        """Whether other nodes should be tried first."""
        return self._failed_at is not None

    @property
    def hung(self) -> bool:
        """Whether a call would wait in vain.

        A closed port costs no wait, so calls keep trying it, and limits apply from the first request after a restart.
        """
        return self._probe_waited and self._down

    @property
    def _down(self) -> bool:
        return self._probe_error is not None and self._unanswered >= _DOWN_AFTER

    def note_response(self) -> None:
        """Records a response with any status."""
        self._answered_at = time.monotonic()
        if not self._unanswered and not self._probing:
            return
        with self._lock:
            was_down = self._down
            self._unanswered = 0
            self._probe_error = None
            self._probe_waited = False
            if was_down:
                # A warning too, so that a log that shows the start of an outage shows its end.
                log.warning("%s is answering again", self.url)

    def note_silence(self, probe_error: str | None = None) -> None:
        """Records a request that got no response."""
        with self._lock:
            was_down = self._down
            self._unanswered += 1
            self._probe_error = probe_error or self._probe_error
            if self._down and not was_down:
                log.warning("%s is not answering (%s); probing it in the background", self.url, self._probe_error)

    def note_success(self) -> None:
        self._failed_at = None

    def note_failure(self) -> None:
        """Records a call without a usable answer, and starts the probe."""
        with self._lock:
            self._failed_at = time.monotonic()
            if self._probing:
                return
            with suppress(RuntimeError):  # the process is exiting or has too many threads; the next failure retries
                threading.Thread(target=self._keep_probing, name="murmurate-probe", daemon=True).start()
                self._probing = True

    def close(self) -> None:
        """Ends the probe, without waiting for it."""
        self._closed.set()

    def _keep_probing(self) -> None:
        runtime = ThreadRuntime(self.endpoint.requests)
        try:
            # Under gevent this thread is a greenlet, which also goes on in a forked child.
            while os.getpid() == self._pid and self._continues_probing():
                self._probe(runtime)
                self._closed.wait(_PROBE_INTERVAL)
        finally:
            run(runtime.close())

    def _continues_probing(self) -> bool:
        with self._lock:
            in_doubt = self.failed or self._probe_error is not None
            self._probing = in_doubt and not self._closed.is_set()
            return self._probing

    def _probe(self, runtime: ThreadRuntime) -> None:
        sent_at = time.monotonic()
        deadline = Deadline(self._timeout)
        try:
            # Without repeats, a slow address has the whole timeout to answer. The next probe tries another.
            status, _ = run(self.endpoint.send(runtime, "/readyz", None, deadline, deadline, repeats=False))
        except UnavailableError as error:
            with self._lock:
                is_outdated = self._answered_at > sent_at or self._closed.is_set()
                if not is_outdated:
                    # By the clock, because an unreachable host or name server also takes long to fail.
                    waited = self._timeout - deadline.left
                    self._probe_waited |= waited >= min(self._timeout / 2, _PROBE_INTERVAL)
                    self.note_silence(str(error))
            return
        with self._lock:
            self.note_response()
            has_rested = self._failed_at is not None and time.monotonic() >= self._failed_at + _MIN_REST
            if status == 200 and has_rested:
                self.note_success()
