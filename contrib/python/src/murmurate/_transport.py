"""Sends calls to the nodes in turn, and tries another node when that is safe."""

import itertools
import json
import random
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeVar
from urllib.parse import urlsplit

from ._errors import RefusedError, UnavailableError
from ._fields import JSON
from ._runtime import Runtime

T = TypeVar("T")

_PROBE_INTERVAL = 1.0
_MAX_CALL_BYTES = 1 << 20
# Ends the detail of a node that failed to start. Any other 503, such as a proxy's, proves nothing.
_NOT_CHARGED = "nothing was charged"
# Earlier releases lack these routes. During an upgrade, another node may have them.
_RECENT = ("/v1/admit", "/v1/pause", "/v1/usage", "/v1/adjust", "/v1/erase")


@dataclass(slots=True)
class _Node:
    url: str
    probe_at: float = 0
    """When to ask a failed node whether it is ready again. 0 while it is healthy."""


class Transport:
    """It has no lock that a fork could inherit. A race between threads costs at most an extra probe."""

    def __init__(self, runtime: Runtime, addresses: str | Sequence[str], timeout: float, *, secure: bool) -> None:
        if not addresses:
            raise ValueError("addresses: expected at least one address")
        listed = addresses.split(",") if isinstance(addresses, str) else addresses
        self._nodes = [_Node(_parse_address(address.strip(), secure)) for address in listed]
        self.urls = frozenset(node.url for node in self._nodes)
        self._runtime = runtime
        self._timeout = timeout
        self._turns = itertools.count(random.randrange(len(listed)))

    async def post(self, path: str, body: bytes, parse: Callable[[JSON], T], *, idempotent: bool = True) -> T:
        """Sends a call. Unless it is idempotent, it is not repeated once it may have taken effect."""
        if len(body) > _MAX_CALL_BYTES:
            # A node closes the connection while such a call is being sent, which would look like an outage.
            raise RefusedError(f"the body must be at most {_MAX_CALL_BYTES} bytes", 413, None)
        return await self._send(path, body, parse, self._timeout, idempotent=idempotent)

    async def get(self, target: str, parse: Callable[[JSON], T], *, min_timeout: float) -> T:
        """Reads a path with a query. `min_timeout` replaces the client's timeout if that is shorter."""
        return await self._send(target, None, parse, max(self._timeout, min_timeout), idempotent=True)

    async def _send(
        self, target: str, body: bytes | None, parse: Callable[[JSON], T], seconds: float, *, idempotent: bool
    ) -> T:
        path = target.partition("?")[0]
        deadline = time.monotonic() + seconds
        nodes = self._in_order()
        failures = []
        maybe_applied = False
        for node in nodes:
            left = deadline - time.monotonic()
            if left <= 0 or (maybe_applied and not idempotent):
                break
            # A node that hangs must leave time for the next one.
            part = left if node is nodes[-1] else left / 2
            try:
                status, answer = await self._runtime.send(node.url + target, body, part, part if idempotent else left)
                result = _interpret(path, status, answer, parse)
            except UnavailableError as error:
                node.probe_at = time.monotonic() + _PROBE_INTERVAL
                failures.append(f"{node.url}: {error}")
                maybe_applied |= error.maybe_applied
            else:
                node.probe_at = 0
                return result
        raise UnavailableError(f"no answer from Murmurate: {'; '.join(failures) or 'timed out'}", maybe_applied)

    def _in_order(self) -> list[_Node]:
        """Returns the healthy nodes in rotation, followed by the failed ones."""
        now = time.monotonic()
        healthy: list[_Node] = []
        failed: list[_Node] = []
        for node in self._nodes:
            (failed if node.probe_at else healthy).append(node)
            if 0 < node.probe_at < now:
                node.probe_at = now + _PROBE_INTERVAL
                self._runtime.spawner()(self._probe(node))
        turn = next(self._turns)
        return [group[(turn + i) % len(group)] for group in (healthy, failed) for i in range(len(group))]

    async def _probe(self, node: _Node) -> None:
        with suppress(UnavailableError):
            status, _ = await self._runtime.send(node.url + "/readyz", None, _PROBE_INTERVAL, _PROBE_INTERVAL)
            if status == 200:
                node.probe_at = 0


def parse_problem(body: JSON) -> RefusedError:
    return RefusedError(body["detail"], body["status"], body.get("field"))


def _interpret(path: str, status: int, answer: bytes, parse: Callable[[JSON], T]) -> T:
    """Goes by the body, not the status, because a policy can deny with any status."""
    try:
        body = json.loads(answer)
        if "title" not in body:
            return parse(body)
        problem = parse_problem(body)
    except (ValueError, LookupError, TypeError) as error:
        # A proxy's size limit is not an outage, or a caller could reach the failure mode with a large request.
        if status == 413:
            raise RefusedError("the call is too large", status, None) from error
        raise UnavailableError(f"unexpected response with status {status}", True) from error
    if status == 404 and path in _RECENT and problem.field is None:
        raise UnavailableError(f"has no {path}; upgrade the node", False)
    if status < 500:
        raise problem
    raise UnavailableError(str(problem), not str(problem).endswith(_NOT_CHARGED))


def _parse_address(address: str, secure: bool) -> str:
    if "://" not in address:
        address = f"{'https' if secure else 'http'}://{address}"
    elif secure and address.lower().startswith("http:"):
        raise ValueError("addresses: an http URL is not encrypted although tls is set; write https")
    with suppress(ValueError):
        url = urlsplit(address)
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and not set(address) & set("@?# "):
            return url.geturl().rstrip("/")
    # The address is left out of the message because it may hold a password.
    raise ValueError("addresses: expected HOST:PORT, or an http or https URL without credentials or a query")
