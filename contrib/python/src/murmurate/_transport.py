"""Sends calls to the nodes in turn, and tries another node when that is safe."""

import itertools
import json
import os
import random
import weakref
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import TypeVar
from urllib.parse import urlsplit

from ._endpoint import Endpoint
from ._errors import RefusedError, UnavailableError
from ._fields import JSON
from ._health import Health
from ._http.deadline import Deadline
from ._http.request import Requests, split_url
from ._http.response import Response
from ._refusals import Refusals, has_refusal
from ._runtime import Runtime
from ._strictness import Strictness

T = TypeVar("T")

CHECK = "/v1/check"
ADMIT = "/v1/admit"
ADMIT_BATCH = "/v1/admit/batch"
# A node never makes a call of this size wait for memory. With its headers, it fits into 4 KiB.
SMALL_CALL_BYTES = 3 << 10
_MAX_CALL_BYTES = 1 << 20
# Ends the detail of a node that failed to start. Any other 503, such as a proxy's, proves nothing.
_NOT_CHARGED = "nothing was charged"
# How many more nodes get a check that one has refused. It bounds the extra load while all refuse it.
_MAX_OTHER_NODES = 2
_DECODER = json.JSONDecoder()


class Transport:
    def __init__(
        self,
        runtime: Runtime,
        addresses: str | Sequence[str],
        timeout: float,
        requests: Requests,
        strictness: Strictness,
        *,
        secure: bool,
    ) -> None:
        if not addresses:
            raise ValueError("addresses: expected at least one address")
        listed = addresses.split(",") if isinstance(addresses, str) else addresses
        urls = [_parse_address(address.strip(), secure) for address in listed]
        self.urls = frozenset(urls)
        self.requests = requests
        self._endpoints = [Endpoint(url, requests) for url in urls]
        # By process ID, because a forked child lacks its parent's probes and must not use its locks.
        self._nodes: dict[int, list[Health]] = {}
        weakref.finalize(self, _end_probes, self._nodes)  # for a client that nobody closes
        self._runtime = runtime
        self._strictness = strictness
        self._timeout = timeout
        self._turns = itertools.count(random.randrange(len(listed)))

    def post(
        self, path: str, body: bytes, parse: Callable[[JSON], T], *, idempotent: bool = True, skip_hung: bool = False
    ) -> Awaitable[T]:
        """Sends a call. Unless it is idempotent, it is not repeated once it may have taken effect.

        `skip_hung` is for checks, which have a failure mode. Other calls try a hung node too, after the rest.
        """
        if len(body) > _MAX_CALL_BYTES:
            # A node closes the connection while such a call is being sent, which would look like an outage.
            raise RefusedError(f"the body must be at most {_MAX_CALL_BYTES} bytes", 413, None)
        return self._send(path, body, parse, Deadline(self._timeout), [], idempotent=idempotent, skip_hung=skip_hung)

    async def get(self, target: str, parse: Callable[[JSON], T], *, min_timeout: float) -> T:
        """Reads a path with a query. `min_timeout` replaces the client's timeout if that is shorter."""
        deadline = Deadline(max(self._timeout, min_timeout))
        return await self._send(target, None, parse, deadline, [], idempotent=True, skip_hung=False)

    async def tell(self, runtime: Runtime, path: str, body: bytes) -> None:
        """Sends a call at most once, and ignores the outcome. It learns nothing about the nodes or their policies."""
        deadline = Deadline(self._timeout)
        nodes = [node for node in self._in_order() if not node.hung]
        for node in nodes:
            share = deadline if node is nodes[-1] else deadline.halfway()
            try:
                await node.endpoint.send(runtime, path, body, share, deadline, repeats=False)
                return
            except UnavailableError as error:
                if error.maybe_applied:
                    return

    async def close(self) -> None:
        """Waits for background work, closes the connections and ends the probes."""
        await self._runtime.close()
        _end_probes(self._nodes)

    async def _ask_others(self, path: str, refusals: Refusals, deadline: Deadline, tried: list[Health]) -> JSON:
        """Asks other nodes for the checks that one has refused, and returns the joined answer."""
        for _ in range(_MAX_OTHER_NODES):
            again = refusals.request()
            # A node that took long was waiting for the owner, as the next one would.
            if again is None or deadline.left < self._timeout / 2:
                break
            try:
                await self._send(path, again, refusals.replace, deadline, tried, idempotent=False, skip_hung=True)
            except (UnavailableError, RefusedError) as error:
                # The refusal stands. The failure mode could otherwise admit the call.
                if isinstance(error, UnavailableError) and error.maybe_applied:
                    refusals.note_doubt()
                break
        return refusals.result()

    async def _send(
        self,
        target: str,
        body: bytes | None,
        parse: Callable[[JSON], T],
        deadline: Deadline,
        tried: list[Health],
        *,
        idempotent: bool,
        skip_hung: bool,
    ) -> T:
        """Leaves out the nodes in `tried`, and adds those that it tries."""
        is_first_request = not tried
        nodes = []
        failures = []
        for node in self._in_order():
            if skip_hung and node.hung:
                failures.append(f"{node.url}: skipped until it answers again")
            elif node not in tried:
                nodes.append(node)
        maybe_applied = False
        for node in nodes:
            if deadline.left <= 0 or (maybe_applied and not idempotent):
                break
            # A node that hangs must leave time for the next one.
            share = deadline if node is nodes[-1] else deadline.halfway()
            tried.append(node)
            response = None
            try:
                response = await node.endpoint.send(self._runtime, target, body, share, deadline, repeats=idempotent)
                node.note_response()
                result, answer = _interpret(node.url, target, response, parse)
            except UnavailableError as error:
                if response is None:
                    node.note_silence()
                node.note_failure()
                failures.append(f"{node.url}: {error}")
                maybe_applied |= error.maybe_applied
                continue
            node.note_success()
            if skip_hung:  # a check
                self._strictness.learn_from(answer)
                if is_first_request and body and has_refusal(answer):
                    return parse(await self._ask_others(target, Refusals(body, answer), deadline, tried))
            return result
        raise UnavailableError(f"no answer from Murmurate: {'; '.join(failures) or 'timed out'}", maybe_applied)

    def _in_order(self) -> list[Health]:
        """Returns the healthy nodes in rotation, followed by the failed ones."""
        pid = os.getpid()
        nodes = self._nodes.get(pid)
        if nodes is None:
            nodes = self._nodes.setdefault(pid, [Health(endpoint, self._timeout) for endpoint in self._endpoints])
        if len(nodes) == 1:
            return nodes
        healthy: list[Health] = []
        failed: list[Health] = []
        for node in nodes:
            (failed if node.failed else healthy).append(node)
        turn = next(self._turns)
        return [group[(turn + i) % len(group)] for group in (healthy, failed) for i in range(len(group))]


def _end_probes(nodes: dict[int, list[Health]]) -> None:
    """Also forgets the nodes' health, which nothing would keep up to date."""
    for node in nodes.pop(os.getpid(), []):
        node.close()


def parse_problem(body: JSON) -> RefusedError:
    return RefusedError(body["detail"], body["status"], body.get("field"))


def _interpret(url: str, target: str, response: Response, parse: Callable[[JSON], T]) -> tuple[T, JSON]:
    """Returns the parsed answer and its JSON. Goes by the body, because a policy can deny with any status."""
    status, answer = response
    if target == ADMIT_BATCH and 300 <= status < 500:
        # Not an outage: a proxy may pass on only the routes that it knows.
        raise RefusedError("the batch was refused", status, None)
    wrong_address = _explain_path(url, target) if status == 404 else None
    try:
        body = _DECODER.decode(answer.decode())
        if "title" not in body:
            return parse(body), body
        problem = parse_problem(body)
    except (ValueError, LookupError, TypeError) as error:
        # A proxy's size limit is not an outage, or a caller could reach the failure mode with a large request.
        if status == 413:
            raise RefusedError("the call is too large", status, None) from error
        # Nor is a proxy's refusal of the token, which no wait would end.
        if status in (401, 403):
            raise RefusedError(
                f"{url}: access was denied with status {status}; check the token", status, None
            ) from error
        raise UnavailableError(wrong_address or f"unexpected response with status {status}", True) from error
    # A node also answers 404 for an unknown policy, and then names the field.
    lacks_path = status == 404 and problem.field is None
    if lacks_path and target == ADMIT:
        # The next address or the failure mode decides. A refusal would make the middleware answer with 500.
        raise UnavailableError(wrong_address or f"has no {ADMIT}", False)
    if lacks_path and wrong_address:
        raise RefusedError(wrong_address, status, None)
    if status < 500:
        raise problem
    raise UnavailableError(str(problem), not str(problem).endswith(_NOT_CHARGED))


def _explain_path(url: str, target: str) -> str | None:
    """Says why `target` may have got a 404, if the path in the server's own `url` is a likely cause."""
    prefix = urlsplit(url).path
    if not prefix:
        return None
    path = target.partition("?")[0]
    missing = f"{url}{path} does not exist"
    at = f"{prefix}/".rfind("/v1/")
    if at >= 0:
        return f"{missing}; remove {prefix[at:]} from the server's address, because the client adds the API's path"
    return (
        f"{missing}; remove {prefix} from the server's address, "
        "or if a proxy needs it, check that the proxy passes this path on"
    )


def _parse_address(address: str, secure: bool) -> str:
    if "://" not in address:
        address = f"{'https' if secure else 'http'}://{address}"
    elif secure and address.lower().startswith("http:"):
        raise ValueError("addresses: an http URL is not encrypted although tls is set; write https")
    with suppress(ValueError):
        split_url(address)  # refuses a name that cannot be looked up, such as "a..b"
        url = urlsplit(address)
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and not set(address) & set("@?# "):
            return url.geturl().rstrip("/")
    # The address is left out of the message because it may hold a password.
    raise ValueError("addresses: expected HOST:PORT, or an http or https URL without credentials or a query")
