"""The calls of both clients, and the failure mode."""

import logging
import math
import random
import ssl
import time
import uuid
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from typing import Literal, TypedDict, TypeVar

from ._batcher import Batcher
from ._body.buffer import OverBudgetError
from ._check_limit import decide_locally, follow_node, rate_of, validate_rate
from ._decision import Decision, parse_decision
from ._denials import Denials, forget_denials, take_cache_ms
from ._errors import DeniedError, MurmurateError, RefusedError, UnavailableError
from ._fairness import Contender, Standing
from ._fields import JSON, encode, positive, with_field
from ._http.request import Requests
from ._runtime import Runtime
from ._strictness import Strictness
from ._tasks import TaskRuntime
from ._transport import ADMIT, CHECK, SMALL_CALL_BYTES, Transport, parse_problem
from ._usage import UsagePage, UsageQuery, encode_query, parse_page

T = TypeVar("T")

log = logging.getLogger("murmurate")

_MAX_BATCH = 1000
_LOG_INTERVAL = 10.0
# A waiting caller asks at least this often, since a limit can be raised or reset.
_MAX_SLEEP = 5.0
# How long a settlement or release is repeated. A failover takes about a second.
_REPEAT_FOR = 30.0
# A node may read every key for one page of a filtered or sorted list, which takes far longer than a check.
_PAGE_TIMEOUT = 30.0
# The most refunds that run in the background. Each may need a thread.
_MAX_REFUNDS = 256
# Part of the detail of a node that has no room for a call.
_NO_MEMORY = "no memory left for requests"
_DURING_OUTAGE = {
    "local": "this process counts requests locally",
    "allow": "requests are not limited",
    "deny": "requests are denied",
}


class ClientOptions(TypedDict, total=False):
    token: str | None
    """One of `http.check_tokens` or `http.auth_tokens`. Calls that need admin access need the latter."""
    timeout: float
    """The seconds that a call may wait for nodes, including attempts at other nodes. Default: 2."""
    failure_mode: Literal["allow", "deny", "raise"] | None
    """What a check or an acquisition does if no node answers.

    By default, one-line limits count in this process. A check of policies is denied until a node has answered,
    and afterwards if its policy is strict. One that names no policy is denied if any is strict.
    """
    retry_checks: bool
    """Gives each check without an id a random one, so that it can be repeated on another connection or node."""
    on_error: Callable[[UnavailableError], object] | None
    """Called with each error that the failure mode turns into a decision. Default: log a warning."""
    tls: ssl.SSLContext | None
    """For https addresses. If it is set, HOST:PORT means https."""


def check_options(options: ClientOptions) -> None:
    """Raises an error that says what to change in a client's options."""
    known = ClientOptions.__annotations__
    if unknown := options.keys() - known:
        raise TypeError(f"unknown option {unknown.pop()}: expected one of {', '.join(known)}")
    failure_mode = options.get("failure_mode")
    if failure_mode not in (None, "allow", "deny", "raise"):
        raise ValueError(f"failure_mode: expected allow, deny or raise, got {failure_mode!r}")
    _token_of(options)
    tls = options.get("tls")
    if tls is not None and not hasattr(tls, "wrap_bio"):  # truststore and gevent replace ssl.SSLContext
        raise TypeError("tls: expected an ssl.SSLContext, such as ssl.create_default_context(cafile='ca.pem')")
    if "timeout" in options:
        positive("timeout", options["timeout"])


def _token_of(options: ClientOptions) -> str:
    token = (options.get("token") or "").strip()
    if not (token.isascii() and token.isprintable()):
        raise ValueError("token: expected printable ASCII characters")
    return token


def with_id(call: JSON) -> JSON:
    """Gives a call a random id unless it has one."""
    return call if call.get("id") is not None else {**call, "id": uuid.uuid4().hex}


class Calls:
    def __init__(
        self,
        runtime: Callable[[Requests], Runtime],
        addresses: str | Sequence[str],
        options: ClientOptions,
    ) -> None:
        """`options` must have passed check_options."""
        self.failure_mode = options.get("failure_mode")
        self.advice = ""
        """What the log adds to its line about an outage."""
        self.is_loopback_untrusted = False
        """Whether the node that last decided for the middleware trusts no proxy on this host."""
        self._strictness = Strictness()
        headers = {"Content-Type": "application/json", "User-Agent": "murmurate-python"}
        if token := _token_of(options):
            headers["Authorization"] = f"Bearer {token}"
        tls = options.get("tls")
        timeout = options.get("timeout", 2)
        # An overloaded node must answer before the call moves to the next node, which it can after half of the time.
        headers["X-Murmurate-Timeout-Ms"] = f"{timeout * 1000 / 2:.0f}"
        headers["X-Murmurate-Caches-Denials"] = "1"
        requests = Requests(headers, tls, self._strictness.header_line)
        self.runtime = runtime(requests)
        self.transport = Transport(self.runtime, addresses, timeout, requests, self._strictness, secure=tls is not None)
        self.denials = Denials(self.transport, timeout)
        self._batcher = Batcher(self.runtime, self.transport) if isinstance(self.runtime, TaskRuntime) else None
        self._retry_checks = options.get("retry_checks", False)
        self.on_error = options.get("on_error")
        self._log_at: dict[str, float] = {}
        self._refunds: set[str] = set()
        self._standings: dict[int, Standing] = {}

    async def close(self) -> None:
        await self.denials.report(self.runtime.sleep)
        await self.transport.close()

    async def post(self, path: str, call: JSON) -> Decision:
        """Sends a call that is safe to repeat and has no failure mode."""
        return await self.transport.post(path, encode(call), parse_decision)

    async def release(self, lease: str) -> bool:
        return await self.transport.post("/v1/release", encode({"lease": lease}), lambda body: bool(body["released"]))

    async def usage_page(self, policy: str, key: str | None, query: UsageQuery, cursor: str | None) -> UsagePage:
        target = "/v1/usage?" + encode_query(policy, key, query, cursor)
        return await self.transport.get(target, parse_page, min_timeout=_PAGE_TIMEOUT)

    async def settle(self, call: JSON) -> Decision:
        return await self._change("/v1/settle", encode(call), parse_decision)

    async def adjust(self, call: JSON) -> Decision:
        return await self._change("/v1/adjust", encode(with_id(call), signed=True), parse_decision)

    async def reset(self, call: JSON) -> Decision | None:
        def parse(body: JSON) -> Decision | None:
            return None if "all" in body else parse_decision(body)

        # A second attempt would clear what was charged after the first.
        return await self._change("/v1/reset", encode(call), parse, idempotent=False)

    async def erase(self, call: JSON) -> bool:
        # A report that came after the erasure would put the key back into the history.
        forget_denials()
        await self.denials.report(self.runtime.sleep)
        # A second attempt would erase what was charged after the first.
        return await self._change("/v1/erase", encode(call), lambda body: bool(body["found"]), idempotent=False)

    async def _change(self, path: str, body: bytes, parse: Callable[[JSON], T], *, idempotent: bool = True) -> T:
        """Sends a call that can make room under a limit, even if it fails."""
        try:
            return await self.transport.post(path, body, parse, idempotent=idempotent)
        finally:
            forget_denials()

    async def settle_priced(self, call: JSON) -> None:
        """Settles the costs that the policies know and have a price for, and logs the others."""
        decision = await self.settle({**call, "skip_unpriced": True})
        unpriced = decision.raw.get("unpriced")
        if unpriced and self.log_due("unpriced"):
            log.warning("the costs %s were not charged; give them a price or a limit in the policy", unpriced)

    async def persist(self, what: str, call: Callable[[], Awaitable[object]]) -> None:
        """Repeats a call while no node answers. It logs a failure."""
        deadline = time.monotonic() + _REPEAT_FOR
        seconds = 0.1
        while True:
            try:
                await call()
                return
            except MurmurateError as error:
                if not isinstance(error, UnavailableError) or time.monotonic() >= deadline:
                    log.error("%s failed: %s", what, error)
                    return
            await self.runtime.sleep(seconds)
            seconds = min(seconds * 2, 2)

    def admit(self, body: bytes, parse: Callable[[JSON], T], *, idempotent: bool) -> Awaitable[T]:
        """Decides a request for the middleware, which must pass an UnavailableError to `note_unanswered`."""
        if self._batcher is None:
            return self.transport.post(ADMIT, body, parse, idempotent=idempotent, skip_hung=True)
        return self._batcher.admit(body, parse, idempotent=idempotent)

    def note_unanswered(
        self, call: JSON, error: UnavailableError, *, mode: str | None, refundable: bool, only_failures: bool
    ) -> None:
        """Refunds a call to /v1/admit if that is due. Raises OverBudgetError if a node had no room for the call.

        `mode` is the failure mode of a one-line limit.
        """
        # A caller must not get free requests by filling the node's memory with large ones.
        fails_open = (mode or self._mode_without_counts(call)) == "allow"
        is_full = _NO_MEMORY in str(error) or (fails_open and _may_have_waited_for_memory(call, error))
        # An estimate stands for work that runs uncounted. With only_failures, it would make a success count.
        keeps_charge = fails_open and not is_full and not only_failures
        if refundable and error.maybe_applied and not keeps_charge:
            self._refund_soon(call)
        if is_full:
            raise OverBudgetError(str(error)) from error

    def _refund_soon(self, call: JSON) -> None:
        """Refunds an unanswered call to /v1/admit in the background."""
        if len(self._refunds) < _MAX_REFUNDS:
            self._refunds.add(call["id"])
            self.runtime.spawner()(self._refund(call))
        elif self.log_due("refund"):
            log.error("%d refunds are waiting for a node; further estimates may stay charged", _MAX_REFUNDS)

    async def _refund(self, call: JSON) -> None:
        """Repeats the call to get its receipt and lease, and gives both back."""

        async def attempt() -> None:
            answer = await self.transport.post(ADMIT, encode(call), lambda body: {**body})
            if answer.get("decision", {}).get("source") == "fail_closed":
                raise UnavailableError("the key's owner is unreachable", True)
            if lease := answer.get("lease"):
                await self.persist("a release", partial(self.release, lease))
            if receipt := answer.get("receipt"):
                await self.persist("a refund", partial(self.settle, {"receipt": receipt, "cost": 0}))

        try:
            await self.persist("a refund", attempt)
        finally:
            self._refunds.discard(call["id"])

    async def check(self, call: JSON) -> Decision:
        validate_rate(call)
        text = encode(call)
        if copy := self.denials.find(CHECK, text):
            return parse_decision(copy())

        added_id = self.id_for(call)
        body = with_field(text, "id", added_id) if added_id else text
        sent_at = time.monotonic()
        decision = await self._decide(CHECK, call, body, idempotent=bool(added_id) or is_repeatable(call))
        cache_ms = take_cache_ms(decision.raw)
        if cache_ms and call.get("id") is None:
            self.denials.note(CHECK, text, decision.raw, cache_ms, sent_at, lambda copy: copy)
        self._follow(call, decision)
        return decision

    async def acquire(self, call: JSON) -> Decision:
        call = with_id(call)
        return await self._decide("/v1/acquire", call, encode(call), idempotent=is_repeatable(call))

    async def batch(self, checks: Iterable[JSON]) -> list[Decision | RefusedError]:
        calls = [self._identify(check) for check in checks]
        for call in calls:
            validate_rate(call)
        if not calls:
            return []
        if len(calls) > _MAX_BATCH:
            raise ValueError(f"checks: expected at most {_MAX_BATCH}, got {len(calls)}")

        def parse(body: JSON) -> list[Decision | RefusedError]:
            items = zip(body["results"], calls, strict=True)
            return [parse_problem(item["error"]) if "error" in item else parse_decision(item) for item, _ in items]

        body = b'{"checks":[%b]}' % b",".join(map(encode, calls))
        idempotent = all(map(is_repeatable, calls))
        try:
            results = await self.transport.post("/v1/check/batch", body, parse, idempotent=idempotent, skip_hung=True)
        except UnavailableError as error:
            return [self._fail_in_batch(call, error) for call in calls]
        for call, result in zip(calls, results, strict=True):
            if isinstance(result, Decision):
                take_cache_ms(result.raw)
                self._follow(call, result)
        return results

    def _fail_in_batch(self, call: JSON, error: UnavailableError) -> Decision | RefusedError:
        try:
            return self.fail(call, error)
        except RefusedError as refusal:  # by the local counters
            return refusal

    async def wait(self, call: JSON, seconds: float | None) -> Decision:
        deadline = time.monotonic() + (math.inf if seconds is None else positive("timeout", seconds))
        call = with_id(call)  # the same for every attempt, since one without an answer may have been charged
        peek = {**call, "peek": True, "receipt": None, "id": None}
        contender = Contender(self._standings, call)
        while True:
            # A peek starts no cooldown, and takes no place in a queue that is too long for the deadline.
            sent = time.monotonic()
            is_peek = contender.needs_peek
            decision = await self.check(peek if is_peek else call)
            has_counters = decision.error is None or decision.source == "local"
            if is_peek and has_counters and decision.allowed:
                _require_time(decision, decision.delay, deadline)
                if yielded := contender.before_check(sent, deadline):
                    await self.runtime.sleep(yielded)
                    continue  # to peek again, since another waiter may have taken the turn
                sent = time.monotonic()
                is_peek = False
                decision = await self.check(call)
            if decision.allowed:
                break
            await self._back_off(decision, deadline, contender.after_denial(decision, sent, deadline, is_peek=is_peek))
        contender.admitted(decision, sent)
        # A pause may begin during a leaky bucket's delay. Repeating the delay after it keeps callers apart.
        while decision.delay:
            await self.runtime.sleep(decision.delay)
            state = await self.check(peek)
            if state.allowed or not any(limit.cooling for limit in state.limits):
                break
            await self._back_off(state, deadline - decision.delay)
        return decision

    async def _back_off(self, denial: Decision, deadline: float, until_turn: float | None = None) -> None:
        _require_time(denial, denial.retry_after, deadline)
        if until_turn is None:
            await self.runtime.sleep(min(denial.retry_after, _MAX_SLEEP) + random.uniform(0.001, 0.02))
        else:
            await self.runtime.sleep(min(until_turn, _MAX_SLEEP))

    def id_for(self, call: JSON) -> str | None:
        """Returns an id to add to a check that should be repeated.

        Without its receipt, an estimate could never be settled.
        """
        should_repeat = (self._retry_checks or call.get("receipt")) and not call.get("peek")
        return uuid.uuid4().hex if should_repeat and call.get("id") is None else None

    def _identify(self, call: JSON) -> JSON:
        added_id = self.id_for(call)
        return {**call, "id": added_id} if added_id else call

    async def _decide(self, path: str, call: JSON, body: bytes, *, idempotent: bool) -> Decision:
        try:
            return await self.transport.post(path, body, parse_decision, idempotent=idempotent, skip_hung=True)
        except UnavailableError as error:
            return self.fail(call, error)

    def fail(self, call: JSON, error: UnavailableError) -> Decision:
        """Applies the failure mode."""
        mode = "local" if self._counts_locally(call) else self._mode_without_counts(call)
        if mode == "raise":
            raise error
        # A node without memory is overloaded and not down. A flood must not switch the limits off.
        if _NO_MEMORY in str(error):
            mode = "deny"
        if self.on_error:
            self.on_error(error)
        else:
            self.log_outage(mode, error)

        if mode == "local":
            return decide_locally(self.transport.urls, call, error)
        policy = call.get("policy") or ""
        if mode == "allow":
            return Decision(allowed=True, source="fail_open", policy=policy, error=error)
        return Decision(allowed=False, source="fail_closed", policy=policy, retry_after=1, error=error)

    def _counts_locally(self, check: JSON) -> bool:
        return self.failure_mode is None and rate_of(check) is not None

    def _follow(self, check: JSON, decision: Decision) -> None:
        if decision.error is None and self._counts_locally(check):
            follow_node(self.transport.urls, check, decision)

    def _mode_without_counts(self, call: JSON) -> str:
        """Returns the failure mode of a call that this process cannot count. A limit of its own may be a quota."""
        if self.failure_mode:
            return self.failure_mode
        is_ordinary = not call.get("limit") and self._strictness.admits(call.get("policy"))
        return "allow" if is_ordinary else "deny"

    def log_outage(self, mode: str, error: UnavailableError) -> bool:
        """Says what becomes of requests under a failure mode. Returns False if it has said so recently."""
        is_due = self.log_due(f"failure mode {mode}")
        if is_due:
            log.warning("%s until a node answers%s (%s)", _DURING_OUTAGE[mode], self.advice, str(error))
        return is_due

    def log_due(self, topic: str) -> bool:
        """Limits each topic to one message in an interval, since an outage affects every request."""
        now = time.monotonic()
        if due := now >= self._log_at.get(topic, now):
            self._log_at[topic] = now + _LOG_INTERVAL
        return due


def is_repeatable(call: JSON) -> bool:
    return bool(call.get("id") or call.get("peek"))


def _may_have_waited_for_memory(call: JSON, error: UnavailableError) -> bool:
    """A full node can hold a large call beyond the timeout, or drop it.

    That is not taken for an outage, because a body is sent only when a node has just asked for it.
    """
    has_body = bool(call["request"].get("body"))
    return has_body and error.maybe_applied and len(encode(call)) > SMALL_CALL_BYTES


def _require_time(decision: Decision, seconds: float, deadline: float) -> None:
    if seconds == math.inf:
        raise DeniedError("waiting does not help: the limit cannot hold the cost, or the key is blocked", decision)
    if seconds and time.monotonic() + seconds > deadline:
        raise DeniedError(f"the wait of {seconds:g} s would end after the timeout", decision)
