"""The fields of calls, which are those of the HTTP API, and their encoding."""

import json
import math
import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, TypedDict

JSON = Mapping[str, Any]
Attributes = Mapping[str, str | int | float | Decimal | Mapping[str, str] | None]


class Charge(TypedDict, total=False):
    """What a call costs: `cost`, or named `costs` and `amounts` of money by currency."""

    cost: int
    costs: Mapping[str, int]
    amounts: Mapping[str, Decimal | str | int]


class Fields(Charge, total=False):
    """The fields of a check or an acquisition besides its policy and key."""

    attributes: Attributes
    limit: JSON
    receipt: bool
    id: str


class Check(Fields, total=False):
    """One check of a batch."""

    policy: str
    key: str
    peek: bool


def encode(call: JSON) -> bytes:
    """Encodes a call, without the fields that are None."""
    fields = {name: value for name, value in call.items() if value is not None}
    if "amounts" in fields:
        fields["amounts"] = _amounts(fields["amounts"])
    return json.dumps(fields, default=_plain, allow_nan=False, separators=(",", ":")).encode()


def validate_charge(charge: JSON) -> None:
    """Raises for a mistake that a node would report only after the response."""
    if not (charge.keys() <= {"cost"} or charge.keys() <= {"costs", "amounts"}):
        raise TypeError(f"expected either cost, or costs and amounts, got {charge!r}")
    for name, count in {"cost": charge.get("cost", 0), **charge.get("costs", {})}.items():
        if type(count) is not int or count < 0:
            raise ValueError(f"{name}: expected an int of at least 0, got {count!r}")
    _amounts(charge.get("amounts", {}))


def milliseconds(name: str, seconds: float | None) -> int | None:
    """Converts a duration, and rounds it up."""
    return None if seconds is None else math.ceil(round(positive(name, seconds) * 1000, 6))


def positive(name: str, seconds: float) -> float:
    """Returns a duration if it is valid."""
    if not (isinstance(seconds, int | float) and 0 < seconds < math.inf):
        raise ValueError(f"{name}: expected a positive number of seconds, got {seconds!r}")
    return seconds


def _amounts(amounts: JSON) -> dict[str, str]:
    if not isinstance(amounts, Mapping):
        raise TypeError(f"amounts: expected a mapping such as {{'usd': Decimal('0.25')}}, got {amounts!r}")
    texts = {}
    for currency, amount in amounts.items():
        if isinstance(amount, float):
            raise TypeError(f"amounts.{currency}: a float is not exact; use a Decimal or a string")
        match = re.fullmatch(r"(\d+(?:\.\d{1,6})?)0*", f"{amount:f}" if isinstance(amount, Decimal) else str(amount))
        if not match:
            raise ValueError(f"amounts.{currency}: expected at least 0, with at most six decimals, got {amount!r}")
        texts[currency] = match[1]
    return texts


def _plain(value: object) -> object:
    if isinstance(value, Decimal):
        return f"{value:f}"
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"cannot send a value of type {type(value).__name__}; convert it to a string or a number")
