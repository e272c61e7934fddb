"""The fields of calls, which are those of the HTTP API, and their encoding."""

import json
import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from decimal import ROUND_UP, Context, Decimal, InvalidOperation
from typing import Any, NotRequired, Protocol, TypedDict

JSON = Mapping[str, Any]
Attributes = Mapping[str, str | int | float | Decimal | Mapping[str, str] | None]

_MAX_AMOUNT = 1_000_000_000
_MILLIONTH = Decimal("0.000001")
# The application's own context may have less precision, or trap rounding.
# Rounding is away from zero, so that subtracting an amount undoes adding it.
_ROUND_UP = Context(prec=28, rounding=ROUND_UP, traps=[InvalidOperation])


class Charge(TypedDict, total=False):
    """What a call costs: `cost`, or named `costs` and `amounts` of money by currency.

    A value of None is ignored. A cost is a whole number, such as 10 or 10.0. An amount is rounded up to a millionth.
    """

    cost: float | None
    costs: Mapping[str, float | None] | None
    amounts: Mapping[str, Decimal | str | float | None] | None


class _PydanticModel(Protocol):
    def model_dump(self) -> JSON: ...


UsageObject = JSON | _PydanticModel


class Report(Charge, total=False):
    """The real costs of a call. Named costs replace those of the same name from `usage`."""

    usage: UsageObject | None
    """The usage object of OpenAI, Anthropic, Gemini, Bedrock or LangChain, as the SDK returns it."""
    model: str | None
    """The model that answered. It selects the prices, in place of the name that the check gave."""
    partial: bool | None
    """True until the final counts. If those never come, a limit is charged the higher of estimate and report."""


class ModelCall(TypedDict):
    """One finished call to a model, in a request that makes several."""

    usage: UsageObject
    model: NotRequired[str | None]


class Settlement(Report, total=False):
    """The fields of a settlement besides its receipt."""

    calls: Sequence[ModelCall] | None
    """Each is priced by itself, and added to `usage` and `costs`."""


class Adjustment(Charge, total=False):
    """The fields of an adjustment besides its policy and key. A negative cost or amount subtracts."""

    attributes: Attributes
    tier: str
    id: str


class Fields(Charge, total=False):
    """The fields of a check or an acquisition besides its policy and key."""

    attributes: Attributes
    limit: str | JSON
    """In place of a policy: a rate such as "5/min", or a limit such as {"name": "login", "rate": "5/min"}."""
    receipt: bool
    id: str


class Check(Fields, total=False):
    """One check of a batch."""

    policy: str
    key: str
    peek: bool


def normalize(call: JSON) -> dict[str, Any]:
    """Returns a call without the fields, costs and amounts that are None, and with whole floats as ints."""
    fields = _given(call)
    for kind in ("costs", "amounts"):
        if kind in fields and isinstance(fields[kind], Mapping):
            fields[kind] = _given(fields[kind])
    usage = fields.get("usage")
    if usage is None:
        return fields
    if hasattr(usage, "model_dump"):
        usage = usage.model_dump()
    if isinstance(usage, Mapping):
        # Anthropic's last event may have None for the counts that its first event gave.
        fields["usage"] = {name: value for name, value in usage.items() if value is not None}
    return fields


def encode(call: JSON, *, signed: bool = False) -> bytes:
    """Encodes a call, without the values that are None. Its amounts may be negative only if it is `signed`."""
    fields = normalize(call)
    if "amounts" in fields:
        fields["amounts"] = _amounts(fields["amounts"], signed=signed)
    return _ENCODER.encode(fields).encode()


def with_field(text: bytes, name: str, value: object) -> bytes:
    """Adds a field to an encoded call, which must have another one."""
    return b'%b,"%b":%b}' % (text[:-1], name.encode(), _ENCODER.encode(value).encode())


def valid_entries(charge: JSON) -> dict[str, Any]:
    """Returns the entries of a normalized charge that can be settled."""
    kinds = [kind for kind in ("costs", "amounts") if isinstance(charge.get(kind), Mapping)]
    if _is_valid({"cost": charge.get("cost")}):
        # Neither a plain cost nor named ones can be preferred if a charge has both.
        return {} if kinds or "usage" in charge or "partial" in charge else {"cost": charge["cost"]}
    valid = {name: charge[name] for name in ("usage", "model", "partial") if _is_valid({name: charge.get(name)})}
    for kind in kinds:
        valid[kind] = {name: value for name, value in charge[kind].items() if _is_valid({kind: {name: value}})}
    return valid


def validate_charge(charge: JSON) -> None:
    """Raises for a mistake that a node would report only after the response."""
    if not (charge.keys() <= {"cost", "model"} or charge.keys() <= {"costs", "amounts", "usage", "model", "partial"}):
        raise TypeError(f"expected either cost, or costs, amounts, usage, model and partial, got {charge!r}")
    if not isinstance(charge.get("usage", {}), Mapping):
        raise TypeError(f"usage: expected the usage object of a provider's response, got {charge['usage']!r}")
    if not isinstance(charge.get("model", ""), str):
        raise TypeError(f"model: expected a string, got {charge['model']!r}")
    if not isinstance(charge.get("partial", False), bool):
        raise TypeError(f"partial: expected True or False, got {charge['partial']!r}")
    for name, count in {"cost": charge.get("cost", 0), **charge.get("costs", {})}.items():
        if type(count) is not int or count < 0:
            raise ValueError(f"{name}: expected a whole number of at least 0, got {count!r}")
    _amounts(charge.get("amounts", {}))


def milliseconds(name: str, seconds: float | None) -> int | None:
    """Converts a duration, and rounds it up."""
    return None if seconds is None else math.ceil(round(positive(name, seconds) * 1000, 6))


def positive(name: str, seconds: float) -> float:
    """Returns a duration if it is valid."""
    if not (isinstance(seconds, int | float) and 0 < seconds < math.inf):
        raise ValueError(f"{name}: expected a positive number of seconds, got {seconds!r}")
    return seconds


def _is_valid(charge: JSON) -> bool:
    try:
        validate_charge(charge)
    except (TypeError, ValueError):
        return False
    return True


def _given(values: JSON) -> dict[str, Any]:
    """Leaves out what is None, and turns whole floats into ints."""
    given: dict[str, Any] = {}
    for name, value in values.items():
        if isinstance(value, float) and value.is_integer():
            given[name] = int(value)
        elif value is not None:
            given[name] = value
    return given


def _amounts(amounts: JSON, *, signed: bool = False) -> dict[str, str]:
    if not isinstance(amounts, Mapping):
        raise TypeError(f"amounts: expected a mapping such as {{'usd': Decimal('0.25')}}, got {amounts!r}")
    return {currency: _amount(currency, amount, signed=signed) for currency, amount in amounts.items()}


def _amount(currency: str, amount: object, *, signed: bool) -> str:
    """Rounds an amount up to a millionth, which nodes of every release accept."""
    # Further digits of a float are binary noise, as in 0.1 + 0.2.
    text = f"{amount:.15g}" if isinstance(amount, float) else str(amount)
    lowest = -_MAX_AMOUNT if signed else 0
    with suppress(InvalidOperation):
        number = Decimal(text)
        if number.is_finite() and lowest <= number <= _MAX_AMOUNT:
            rounded = number.quantize(_MILLIONTH, context=_ROUND_UP)
            return f"{rounded:zf}"
    start = "minus one billion" if signed else "0"
    raise ValueError(f"amounts.{currency}: expected a number from {start} to one billion, got {amount!r}")


def _plain(value: object) -> object:
    if isinstance(value, Decimal):
        return f"{value:f}"
    if isinstance(value, Mapping):
        return dict(value)
    if hasattr(value, "model_dump"):  # dict(usage) leaves the details as models
        return value.model_dump()
    raise TypeError(f"cannot send a value of type {type(value).__name__}; convert it to a string or a number")


_ENCODER = json.JSONEncoder(default=_plain, allow_nan=False, separators=(",", ":"))
