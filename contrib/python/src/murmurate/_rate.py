"""Checks a rate such as "5/min" without a node, so that a mistake stops the application when it starts."""

import re
from fractions import Fraction

_MAX_RATES = 8
_MAX_COUNT = 10**15
_DAY = 86_400_000
_MAX_DAYS = 366

# The milliseconds of each unit, with its spellings.
_UNIT_SPELLINGS = {
    1: "ms msec msecs millisecond milliseconds",
    1000: "s sec secs second seconds",
    60_000: "m min mins minute minutes",
    3_600_000: "h hr hrs hour hours hourly",
    _DAY: "d day days daily",
    7 * _DAY: "w wk wks week weeks weekly",
    30 * _DAY: "mo month months monthly",
    90 * _DAY: "quarter quarters quarterly",
    365 * _DAY: "y yr yrs year years yearly",
}
_UNITS = {spelling: length for length, spellings in _UNIT_SPELLINGS.items() for spelling in spellings.split()}
_SHORTHANDS = {"rps": "/s", "rpm": "/min"}
_MULTIPLIERS = {"K": 10**3, "M": 10**6, "G": 10**9}

_RATE = re.compile(
    r"""(?: (?P<count>0|[1-9]\d*(?:_\d+)*) | (?P<multiple>[1-9]\d*(?:\.\d{1,3})?)\s?(?P<suffix>k|(?-i:M)|g) )
        \s? (?:r|reqs?|requests?)?
        (?: \s?/\s? | \sper\s )
        (?P<period> [a-z]+ | (?:\d+(?:\.\d+)?\s?[a-z]+\s?)+ )""",
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
_TERM = re.compile(r"([\d.]*) ?([A-Za-z]+)")


def shortest_period(limit: object) -> float:
    """Returns the shortest period of rates such as "10/min;100/day". It raises for all that a node would refuse."""
    if not isinstance(limit, str):
        raise TypeError(f'limit: expected a rate, as in limit("5/min"), got {limit!r}')
    rates = limit.split(";")
    if len(rates) > _MAX_RATES:
        raise _invalid(limit, f"expected at most {_MAX_RATES} rates")
    if len(rates) > 1 and "" in rates:
        raise _invalid(limit, "expected a rate on both sides of each semicolon")

    periods = {_period_of(rate) for rate in rates}
    if len(periods) < len(rates):
        raise _invalid(limit, "two rates have the same period; keep one of them")
    return min(periods)


def _period_of(rate: str) -> float:
    """Checks one rate, and returns its period in milliseconds."""
    text = re.sub(r"\s+", " ", rate, flags=re.ASCII).strip(" ")
    for shorthand, meaning in _SHORTHANDS.items():
        if text.endswith(shorthand):
            text = text.removesuffix(shorthand) + meaning
    parts = _RATE.fullmatch(text)
    if not parts:
        raise _invalid(rate, 'expected COUNT/PERIOD, such as "5/min", "100/15min", "1M/day" or "10/min;100/day"')

    count = int(parts["count"] or Fraction(parts["multiple"]) * _MULTIPLIERS[parts["suffix"].upper()])
    if count < 1:
        raise _invalid(rate, "the count must be at least 1")
    if count > _MAX_COUNT:
        raise _invalid(rate, f"the count must be at most {_MAX_COUNT:,}")

    terms = _TERM.findall(parts["period"])
    period = sum(_length(rate, number, unit, is_alone=len(terms) == 1) for number, unit in terms)
    if not 1 <= period <= _MAX_DAYS * _DAY:
        raise _invalid(rate, f"the period must be between 1ms and {_MAX_DAYS} days")
    if period % 1:
        raise _invalid(rate, "the period must be a whole number of milliseconds")
    return float(period)


def _length(rate: str, number: str, unit: str, *, is_alone: bool) -> Fraction:
    """Returns the milliseconds of one term of a period, such as the "30m" of "1h30m"."""
    if unit == "M":
        raise _invalid(rate, f"{unit!r} could be a minute or a month; write min or month")
    length = _UNITS.get(unit.lower())
    if length is None or (length == 1 and not number):
        raise _invalid(rate, "the period must be s, min, hour, day, week, month or year, or a duration such as 15min")
    is_one_unit = is_alone and number in ("", "1")
    if length >= _UNITS["month"] and not is_one_unit:
        raise _invalid(rate, "months and years have no fixed length; write a number of days, such as 90d")
    return Fraction(number or 1) * length


def _invalid(rate: str, reason: str) -> ValueError:
    return ValueError(f"limit: invalid rate {rate!r}: {reason}")
