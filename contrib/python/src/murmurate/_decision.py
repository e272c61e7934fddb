"""The results of calls. Times are in seconds, and math.inf means never."""

import math
from dataclasses import dataclass, field, replace
from decimal import Decimal

from ._fields import JSON


@dataclass(frozen=True, slots=True, kw_only=True)
class Money:
    """The numbers of a money limit. An amount is None if the call does not report it."""

    currency: str
    limit: Decimal
    remaining: Decimal
    used: Decimal | None = None
    excess: Decimal = Decimal(0)
    charged: Decimal | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitResult:
    """One limit's part of a decision. The integers of a money limit are millionths."""

    name: str
    allowed: bool
    limit: int
    remaining: int
    unit: str
    retry_after: float
    reset_after: float
    soft: bool
    cooling: bool
    """Whether a pause or a cooldown denies the key."""
    used: int | None
    """The usage up to the limit. Only `peek` reports it."""
    excess: int
    """The usage beyond the limit."""
    crossed: tuple[int, ...]
    """The percentages of `notify_at` that this call crossed."""
    money: Money | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """A decision, which is true if the call is allowed. Its numbers are those of the limit closest to denying."""

    allowed: bool
    source: str
    cause: str | None = None
    """Why the key's owner did not decide, such as "overloaded", if the node has said so."""
    policy: str = ""
    limit: int = 0
    remaining: int = 0
    retry_after: float = 0
    reset_after: float = 0
    delay: float = 0
    """How long an allowed call must wait for its turn in a leaky bucket."""
    denied_by: tuple[str, ...] = ()
    limits: tuple[LimitResult, ...] = ()
    receipt: str | None = None
    lease: str | None = None
    expires_in: float = 0
    """How long the lease lasts without a renewal."""
    repeated: bool = False
    """Whether the node recognized the call's id or receipt, and so did not apply it again."""
    error: Exception | None = None
    """Why no node decided, if the client's failure mode did."""
    raw: JSON = field(default_factory=dict, repr=False, compare=False)
    """The node's whole answer."""

    def __bool__(self) -> bool:
        return self.allowed


UNLIMITED = Decision(allowed=True, source="none")


class Grant:
    """The fields of a Decision that the middleware needs, from an admitting answer of /v1/admit.

    The rest is parsed on demand, since that is slow and few handlers read it.
    """

    def __init__(self, answer: JSON) -> None:
        self._raw: JSON | None = answer.get("decision")
        self.source: str = self._raw["source"] if self._raw else UNLIMITED.source
        self.delay: float = answer.get("delay_ms", 0) / 1000
        self.receipt: str | None = answer.get("receipt")
        self.lease: str | None = answer.get("lease")
        self.expires_in: float = answer.get("expires_in_ms", 0) / 1000

    def decision(self) -> Decision:
        parsed = parse_decision(self._raw) if self._raw else UNLIMITED
        return replace(parsed, delay=self.delay, receipt=self.receipt, lease=self.lease, expires_in=self.expires_in)


def parse_decision(body: JSON) -> Decision:
    return Decision(
        allowed=body["allowed"],
        source=body["source"],
        cause=body.get("cause"),
        policy=body["policy"],
        limit=body["limit"],
        remaining=body["remaining"],
        retry_after=_seconds(body["retry_after_ms"]),
        reset_after=_seconds(body["reset_after_ms"]),
        delay=_seconds(body["delay_ms"]),
        denied_by=tuple(body["denied_by"]),
        limits=tuple(map(_parse_limit, body["limits"])),
        receipt=body.get("receipt"),
        lease=body.get("lease"),
        expires_in=_seconds(body.get("expires_in_ms", 0)),
        repeated=body.get("repeated", False),
        raw=body,
    )


def _parse_limit(body: JSON) -> LimitResult:
    return LimitResult(
        name=body["name"],
        allowed=body["allowed"],
        limit=body["limit"],
        remaining=body["remaining"],
        unit=body["unit"],
        retry_after=_seconds(body["retry_after_ms"]),
        reset_after=_seconds(body["reset_after_ms"]),
        soft=body.get("soft", False),
        cooling=body.get("cooling", False),
        used=body.get("used"),
        excess=body.get("excess", 0),
        crossed=tuple(body.get("crossed", ())),
        money=_parse_money(body["money"]) if "money" in body else None,
    )


def _parse_money(body: JSON) -> Money:
    names = body.keys() & {"limit", "remaining", "used", "excess", "charged"}
    return Money(currency=body["currency"], **{name: Decimal(body[name]) for name in names})


def _seconds(milliseconds: int) -> float:
    return math.inf if milliseconds < 0 else milliseconds / 1000
