"""The part of the middleware that all frameworks share."""

import time
from collections.abc import Mapping, MutableMapping
from dataclasses import dataclass, replace
from typing import Any, Generic, TypeVar, cast

from ._admission import KEY, Admission
from ._body.buffer import Allowance, BrokenBodyError, OverBudgetError
from ._calls import Calls, is_repeatable, log
from ._client import Client
from ._decision import UNLIMITED, Decision, Grant
from ._default import AnyClient, default_client
from ._denials import take_cache_ms
from ._disabled import is_disabled
from ._errors import RefusedError, UnavailableError
from ._failures import Refund
from ._fields import JSON, encode, with_field
from ._incoming import Describer, Incoming, describe_body
from ._keys import address_text, key_text
from ._limit import Limit
from ._local import LocalCheck, Paid
from ._names import Name, Place, Traits
from ._options import (
    LimitOptions,
    MiddlewareOptions,
    RateOption,
    call_option,
    check_names,
    check_values,
    limited_methods,
)
from ._private import is_private
from ._transport import ADMIT
from ._verdict import NodeHeaders, Pass, Refusal, as_latin1, problem
from ._warnings import Warnings

R = TypeVar("R")
# An ASGI scope or a WSGI environ, in which the gates that a request passes leave their records.
State = MutableMapping[str, Any]

# Where a request keeps a _Charged for each cluster, by the URLs of its nodes.
_CHARGED_KEY = "murmurate.charged"


# These classes are not frozen, which would double the cost of creating them for each request.
@dataclass(slots=True)
class _Answer:
    """A decision in the form of /v1/admit."""

    outcome: Grant | Decision | Refusal
    headers: NodeHeaders
    fields: JSON
    """Empty if the outcome comes from a failure mode that does not count."""
    sent_at: float = 0


@dataclass(slots=True)
class _Charged:
    """What a cluster and the local counters have charged a request, and the gates that have asked them."""

    record: str | None
    paid_locally: Paid
    gates: tuple[object, ...]


_NOT_CHARGED = _Charged(None, {}, ())


class Gate(Generic[R]):
    def __init__(self, kind: type[AnyClient], client: AnyClient | None, options: MiddlewareOptions[R]) -> None:
        if client is not None and not isinstance(client, kind):
            raise TypeError("client: expected a Client" if kind is Client else "client: expected an AsyncClient")
        check_names(options, MiddlewareOptions.__annotations__)
        check_values(options)
        rate = options.get("limit")
        self._kind = kind
        self._client = client
        self._limit = None
        if rate is not None:
            has_key = options.get("key") is not None
            self._limit = Limit(rate, options.get("name"), options.get("application"), has_key=has_key)
        self._options: JSON = {name: value for name, value in options.items() if value is not None}
        self._methods = limited_methods(options.get("methods"))
        self._settles = bool(options.get("settle"))
        self._only_failures = options.get("only_failures")
        self._failure_mode = options.get("failure_mode")
        self._describer = Describer(for_policies=rate is None)
        self.warnings = Warnings()
        self._has_logged_outage = False

    def calls(self) -> Calls:
        """Returns the calls of the given client, or else of the current default one."""
        client = self._client or default_client(self._kind)
        return client._calls

    def traits(self) -> Traits | None:
        """Returns what another limit on the same route must share with this one to tie with it."""
        return self._limit.traits if self._limit else None

    def label(self, place: Place) -> str:
        """Returns what messages call the limit."""
        return str(self._options.get("name", place.label))

    async def enter(
        self, request: R, state: State, incoming: Incoming, place: Place, *, exempt: bool = False
    ) -> Pass | Refusal:
        """Decides a request, and stores its admission in `state`. The options' functions get `request`.

        An `exempt` request passes as if `skip` had returned True.
        """
        calls = self.calls()
        options = self._options
        # This comes before skip, so that a skipped limit does not pass its counter on to the next one.
        name = self._limit.name_at(state, place) if self._limit else None
        has_other_method = self._methods is not None and incoming.method.upper() not in self._methods
        if (
            is_disabled()
            or exempt
            or has_other_method
            or ("skip" in options and await call_option(options["skip"], request))
        ):
            return self._admit(calls, state, UNLIMITED, [], 0)

        call = await self._build_call(request, name)
        ip = address_text(await call_option(options["ip"], request)) if "ip" in options else ""
        earlier = self._charged(calls, state)
        if earlier.record:
            call["charged"] = earlier.record

        where = self.label(place)
        try:
            answer = await self._ask(calls, incoming, ip, call)
        except (BrokenBodyError, OverBudgetError, RefusedError) as error:
            return _refusal_for(error, calls)
        except UnavailableError as error:
            local = self._local_check(calls, call, incoming, ip, earlier)
            answer = self._decide_without_node(calls, incoming, ip, call, local, where, error)
        else:
            if isinstance(answer, Refusal):  # the denials before it have taught all that it could
                return answer
            local = self._local_check(calls, call, incoming, ip, earlier)
            self._learn_from(answer, calls, incoming, local, name, where)
        outcome = answer.outcome
        if "key" in options:
            denied = isinstance(outcome, Refusal) and outcome.is_denial
            self.warnings.check_key(where, call["key"], incoming, denied=denied)
        if not ip and not call.get("key") and _was_counted(outcome):
            self.warnings.check_address(where, incoming, self._describer.needed_headers, has_limit=bool(self._limit))
        if isinstance(outcome, Refusal):
            return outcome

        paid_locally = local.paid if local else earlier.paid_locally
        charged = _Charged(answer.fields.get("charged") or earlier.record, paid_locally, (*earlier.gates, self))
        state[_CHARGED_KEY] = {**state.get(_CHARGED_KEY, {}), calls.transport.urls: charged}
        verdict = self._admit(calls, state, outcome, answer.headers, answer.sent_at)
        if self._only_failures:
            verdict.refund = Refund(self._only_failures, calls, outcome.receipt, local)
        return verdict

    async def own_denial(self, request: R, refusal: Refusal) -> Any:
        """Returns the response of `on_denied`, or None if the refusal is to be sent as it is."""
        if "on_denied" not in self._options or not refusal.is_denial:
            return None
        return await call_option(self._options["on_denied"], request, refusal.decision)

    async def _build_call(self, request: R, name: Name | None) -> dict[str, Any]:
        """Returns the fields of /v1/admit that come from the options."""
        options = self._options
        call: dict[str, Any] = {}
        if "charge" in options:
            charge = await call_option(options["charge"], request)
            if charge is not None and not isinstance(charge, Mapping):
                raise TypeError("charge: expected it to return a mapping such as {'cost': 3}")
            call.update(charge or {})
        if self._limit and name:
            call["rate"] = await self._limit.rate_for(request)
            call["name"] = name.text
        if "policy" in options:
            call["policy"] = options["policy"]
        if "key" in options:
            call["key"] = key_text(await call_option(options["key"], request))
        if "attributes" in options:
            call["attributes"] = await call_option(options["attributes"], request)
        if self._settles or self._only_failures:
            call["receipt"] = True
        return call

    async def _ask(self, calls: Calls, incoming: Incoming, ip: str, call: JSON) -> _Answer | Refusal:
        """Sends a call, and again with each withheld part of the request that the node needs.

        It returns a Refusal if the call's denial is cached.
        """
        added_id = calls.id_for(call)
        extra: dict[str, object] = {"ip": ip} if ip else {"peer": incoming.peer}
        supplied = []
        allowance = None
        try:
            while True:
                described = {**call, "request": self._describer.describe(incoming) | extra}
                text = encode(described)
                cached: Refusal | None = calls.denials.find(ADMIT, text)
                if cached:
                    return cached

                body = with_field(text, "id", added_id) if added_id else text
                sent_at = time.monotonic()
                answer = await calls.admit(body, _parse_answer, idempotent=bool(added_id) or is_repeatable(call))
                if isinstance(answer, _Answer):
                    answer.sent_at = sent_at
                    if isinstance(answer.outcome, Refusal):
                        _note_denial(calls, call, text, answer.outcome, sent_at)
                    return answer
                if answer in supplied:
                    detail = "the rate limiter needs a part of the request that this middleware cannot send; upgrade it"
                    raise RefusedError(detail, 400, None)
                supplied.append(answer)
                self._describer.learn(answer)
                if "body" in answer:
                    allowance = allowance or Allowance()
                    extra |= await describe_body(incoming, answer, allowance, calls.runtime.sleep)
        except UnavailableError as error:
            calls.note_unanswered(
                {**described, "id": added_id} if added_id else described,
                error,
                mode=self._mode_of_limit(calls),
                refundable="receipt" in call and call.get("id") is None,  # a caller that chose the id may repeat it
                only_failures=bool(self._only_failures),
            )
            raise
        finally:
            if allowance:
                allowance.close()

    def _learn_from(
        self, answer: _Answer, calls: Calls, incoming: Incoming, local: LocalCheck | None, name: Name | None, where: str
    ) -> None:
        """Takes note of what a node's answer reveals."""
        self._has_logged_outage = False
        if _was_counted(answer.outcome):
            calls.is_loopback_untrusted = answer.fields.get("loopback_untrusted", False)
        incoming.is_loopback_untrusted = calls.is_loopback_untrusted
        # A name can harm nobody while this process counts alone, in its memory or on a private node.
        if name and name.warnings and not is_private(calls.transport.urls):
            name.log_warnings()
        if answer.fields.get("untrusted_proxy"):
            self.warnings.untrusted_proxy(where, incoming)
        if local:
            _remember(local, answer.outcome)

    def _decide_without_node(
        self,
        calls: Calls,
        incoming: Incoming,
        ip: str,
        call: JSON,
        local: LocalCheck | None,
        where: str,
        error: UnavailableError,
    ) -> _Answer:
        incoming.is_loopback_untrusted = calls.is_loopback_untrusted
        try:
            if local is None:
                return self._fail(calls, call, error)
            self._report_outage(calls, "local", error)
            if not ip and not call.get("key"):
                self.warnings.check_local_peer(where, incoming)
            return _parse_decided(local.decide())
        except RefusedError as refusal:
            return _Answer(_refusal_for(refusal, calls), [], {})

    def _local_check(
        self, calls: Calls, call: JSON, incoming: Incoming, ip: str, earlier: _Charged
    ) -> LocalCheck | None:
        """Returns None unless this process counts the request while no node answers."""
        if self._mode_of_limit(calls) != "local":
            return None
        return LocalCheck(calls.transport.urls, call, incoming, ip, earlier.paid_locally)

    def _mode_of_limit(self, calls: Calls) -> str | None:
        """Returns the failure mode of this gate's limit, or None if the policies apply."""
        if self._limit is None:
            return None
        return self._failure_mode or calls.failure_mode or "local"

    def _fail(self, calls: Calls, call: JSON, error: UnavailableError) -> _Answer:
        """Applies a failure mode that does not count."""
        if self._failure_mode is None:
            decision = calls.fail(call, error)
        else:
            self._report_outage(calls, self._failure_mode, error)
            decision = Decision(allowed=self._failure_mode == "allow", source="fail_open", error=error)
        if decision.allowed:
            return _Answer(decision, [], {})
        return _Answer(problem(503, "the rate limiter could not decide; try again in 1 second"), [], {})

    def _report_outage(self, calls: Calls, mode: str, error: UnavailableError) -> None:
        if calls.on_error:
            calls.on_error(error)
        # An application that counts locally may never have a node, and must not fill its log.
        is_repeat = mode == "local" and self._has_logged_outage
        if not is_repeat and calls.log_outage(mode, error):
            self._has_logged_outage = True

    def _charged(self, calls: Calls, state: State) -> _Charged:
        """Returns what enclosing middleware has had this cluster charge the request."""
        charged: _Charged = state.get(_CHARGED_KEY, {}).get(calls.transport.urls, _NOT_CHARGED)
        # A batch route may copy its request for each item, and dispatch that again. Each item must pay.
        return _NOT_CHARGED if self in charged.gates else charged

    def _admit(
        self, calls: Calls, state: State, decision: Decision | Grant, headers: NodeHeaders, sent_at: float
    ) -> Pass:
        outer = state.get(KEY)
        if outer and decision.source == "none":  # show the handler the limits that did apply
            decision = replace(outer.decision, delay=0, receipt=None, lease=None, expires_in=0)
        state[KEY] = Admission(calls, decision, sent_at, self._settles, outer)
        return Pass(state[KEY], headers)


def route_gate(
    kind: type[AnyClient],
    client: AnyClient | None,
    rate: RateOption[R],
    options: LimitOptions[R],
    known: JSON = LimitOptions.__annotations__,
) -> Gate[R]:
    """Returns the gate of a framework's `limit`.

    It never reads a body, and its admissions have no delay, lease or settlement, so they need not be ended.
    """
    if rate is None:  # the gate would apply the policies instead
        raise TypeError('limit: expected a rate, as in limit("5/min"), got None')
    check_names(options, known)
    return Gate(kind, client, cast("MiddlewareOptions[R]", {**options, "limit": rate}))


def _note_denial(calls: Calls, call: JSON, text: bytes, refusal: Refusal, sent_at: float) -> None:
    decision = refusal.raw_decision or {}
    cache_ms = take_cache_ms(decision)
    if cache_ms and call.get("id") is None:
        calls.denials.note(ADMIT, text, decision, cache_ms, sent_at, refusal.cached)


def _was_counted(outcome: Grant | Decision | Refusal) -> bool:
    return outcome.is_denial if isinstance(outcome, Refusal) else outcome.source not in ("none", "fail_open")


def _remember(local: LocalCheck, outcome: Grant | Decision | Refusal) -> None:
    if isinstance(outcome, Refusal):
        if outcome.raw_decision:
            local.note_denial(outcome.raw_decision)
    elif outcome.source != "none":  # an exempt key was not charged
        local.note_admission()


def _refusal_for(error: BrokenBodyError | OverBudgetError | RefusedError, calls: Calls) -> Refusal:
    """Answers a request that could not be decided. Admitting it would silently disable the limits."""
    if isinstance(error, BrokenBodyError):
        return problem(400, "the body did not arrive whole, or its chunks are malformed")
    if isinstance(error, OverBudgetError):
        if calls.log_due("budget"):
            log.warning("%s; large requests get 503", error)
        return problem(503, "too many large requests are arriving; try again in 1 second")
    if error.status == 413:
        return problem(413, "the parts of the request that rate limits depend on are too large")
    if calls.log_due("misuse"):
        log.error("the middleware answers with 500: %s", error)
    # A node's reason is for the operator, and may describe the setup.
    return problem(500, "the rate limiter could not check the request; the server's log says why")


def _parse_answer(body: JSON) -> _Answer | dict[str, Any]:
    """Returns a decision, or the withheld parts of the request that the node needs."""
    return dict(body["needs"]) if "needs" in body else _parse_decided(body)


def _parse_decided(body: JSON) -> _Answer:
    if body["allowed"]:
        return _Answer(Grant(body), body["headers"], body)
    refusal = Refusal(body["status"], as_latin1(body["headers"]), body.get("body", "").encode(), body.get("decision"))
    return _Answer(refusal, [], body)
