"""Finds the IP addresses of a node."""

import ipaddress
import math
import socket
import time
from contextlib import suppress

from .._runtime import Sleep
from .deadline import MAX_SHARED_STALLS, Deadline, Wait
from .job import Job, unpatched

_CACHE_SECONDS = 10.0
# If addresses are known, calls wait for a lookup only during this many steps from its start. That is an eighth of
# the timeout, so a name server that hangs leaves them time to ask the node.
_REFRESH_STEPS = 5


class Resolver:
    """The last known addresses of one host, with those that have failed at the end.

    Threads, event loops and forked processes share it without a lock. A race costs at most a lookup or an attempt.
    """

    def __init__(self, host: str) -> None:
        self._host = host
        self._lookup: Job[None] | None = None
        self._looked_up_at = -math.inf
        self._found: list[str] = []
        self._failed_at: dict[str, float] = {}
        with suppress(ValueError):
            self._found = [str(ipaddress.ip_address(host))]
        self.literal = self._found.copy()
        """The host itself if it is an IP address, which needs no call of `addresses`."""

    async def addresses(self, sleep: Sleep, deadline: Deadline) -> list[str]:
        """Returns at least one address, or raises OSError."""
        age = time.monotonic() - self._looked_up_at
        if not self._found or age >= _CACHE_SECONDS:
            await self._wait_for(self._shared_lookup(), sleep, deadline)
        elif age >= _CACHE_SECONDS / 2:
            self._shared_lookup()  # early, so that steady traffic never waits
        return sorted(self._found, key=lambda address: self._failed_at.get(address, -math.inf))

    def note_failure(self, address: str) -> None:
        self._failed_at[address] = time.monotonic()
        self._looked_up_at = -math.inf  # the node may have moved

    def _shared_lookup(self) -> Job[None]:
        if self._lookup is None or not self._lookup.is_running():
            self._lookup = Job(self._look_up)
        return self._lookup

    async def _wait_for(self, lookup: Job[None], sleep: Sleep, deadline: Deadline) -> None:
        with Wait(deadline, MAX_SHARED_STALLS) as wait:
            while lookup.is_running():
                is_slow = lookup.age() >= _REFRESH_STEPS * deadline.step
                if is_slow and self._found:
                    return
                await sleep(min(wait.next_step(), lookup.poll_interval()))
        if not self._found:
            lookup.result()  # raises the reason

    def _look_up(self) -> None:
        try:
            found = _resolve(self._host)
            # A name server may rotate its answers. Following it would abandon the open connections.
            kept = [address for address in self._found if address in found]
            self._found = list(dict.fromkeys(kept + found))
            self._failed_at = {address: at for address, at in self._failed_at.copy().items() if address in found}
        finally:
            self._looked_up_at = time.monotonic()


def _resolve(host: str) -> list[str]:
    addresses = []
    for family, *_, address in unpatched(socket, "getaddrinfo")(host, None, type=socket.SOCK_STREAM):
        zone = address[3] if family == socket.AF_INET6 else 0
        addresses.append(f"{address[0]}%{zone}" if zone else address[0])
    return addresses
