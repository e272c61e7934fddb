"""Sends a call to one node, and tries another IP address or connection when that is safe."""

import time
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial

from ._errors import UnavailableError
from ._http.addresses import Resolver
from ._http.attempt import Attempt, IdleConnectionClosedError, NewConnectionClosedError
from ._http.blocking import BlockingPool
from ._http.deadline import Deadline
from ._http.job import Job
from ._http.request import Requests, split_url
from ._http.response import Response
from ._runtime import Runtime


class Endpoint:
    """One of a client's `addresses`. Calls and probes share it, so both avoid an IP address that has failed."""

    def __init__(self, url: str, requests: Requests) -> None:
        self.url = url
        self.requests = requests
        origin, _ = split_url(url)
        self._resolver = Resolver(origin.host)

    async def send(
        self, runtime: Runtime, target: str, body: bytes | None, share: Deadline, deadline: Deadline, *, repeats: bool
    ) -> Response:
        """Raises UnavailableError at the end of this node's `share` of the time.

        Unless the call `repeats`, it is sent only once, and then waits for its answer until the `deadline`.
        """
        url = self.url + target
        failures: dict[str, str] = {}
        maybe_applied = False
        # A failure causes a new lookup, so the second round finds a node that has moved.
        for _ in range(2):
            try:
                addresses = self._resolver.literal or await self._resolver.addresses(runtime.sleep, share)
            except OSError as error:
                reason = _describe(failures) or f"cannot look up the host: {error}"
                raise UnavailableError(reason, maybe_applied) from error
            untried = [address for address in addresses if address not in failures] if failures else addresses
            for address in untried:
                # An address that hangs must leave time for the next one.
                part = share if address == untried[-1] else share.halfway()
                attempt = Attempt(address, part, part if repeats else deadline)
                began = time.monotonic()
                try:
                    try:
                        return await runtime.send(url, body, attempt)
                    except (IdleConnectionClosedError, NewConnectionClosedError) as error:
                        return await self._reconnect(runtime, url, body, attempt, repeats, error, began)
                except UnavailableError as error:
                    self._resolver.note_failure(address)
                    failures[address] = str(error)
                    maybe_applied |= error.maybe_applied
                if share.left <= 0 or (maybe_applied and not repeats):
                    raise UnavailableError(_describe(failures), maybe_applied)
        raise UnavailableError(_describe(failures), maybe_applied)

    async def _reconnect(
        self,
        runtime: Runtime,
        url: str,
        body: bytes | None,
        attempt: Attempt,
        repeats: bool,
        error: UnavailableError,
        began: float,
    ) -> Response:
        """Makes the attempt again after the server has closed its connection. Raises `error` if that cannot help."""
        if isinstance(error, NewConnectionClosedError):
            return await self._send_from_thread(runtime, url, body, attempt, error, began)
        if not repeats:
            raise error
        # The other idle connections are older, so the server is likely to have dropped them too.
        attempt = replace(attempt, may_reuse=False)
        began = time.monotonic()
        try:
            try:
                return await runtime.send(url, body, attempt)
            except NewConnectionClosedError as closed:
                return await self._send_from_thread(runtime, url, body, attempt, closed, began)
        except UnavailableError as failure:
            raise UnavailableError(str(failure), True) from failure  # the first request may have arrived

    async def _send_from_thread(
        self, runtime: Runtime, url: str, body: bytes | None, attempt: Attempt, error: UnavailableError, began: float
    ) -> Response:
        """A node closes a connection whose first request takes 5 s to come.

        An event loop that is blocked in every turn would be too late on the next connection as well.
        """
        if time.monotonic() - began < attempt.connect_by.step:
            raise error  # too soon for a stall to be the cause
        job = Job(partial(self._send_blocking, url, body, attempt))
        while job.is_running():
            await runtime.sleep(job.poll_interval())
        return job.result()

    def _send_blocking(self, url: str, body: bytes | None, attempt: Attempt) -> Response:
        with closing(BlockingPool(self.requests)) as pool:
            with suppress(NewConnectionClosedError):  # work that holds the GIL stalls this thread too
                return pool.send(url, body, attempt)
            return pool.send(url, body, attempt)


def _describe(failures: dict[str, str]) -> str:
    """Gives each distinct reason, since a refused connection at one address would hide a bad certificate at another."""
    return ", ".join(dict.fromkeys(failures.values()))
