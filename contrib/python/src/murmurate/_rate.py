"""Reads a rate such as "5/min" exactly as a node does.

The cases in policy/routelimit/testdata/rates.json keep the two alike.
"""

import re
from dataclasses import dataclass
from fractions import Fraction

_MAX_RATES = 8
_MAX_COUNT = 10**15
_MAX_DAYS = 366

# Lengths are in nanoseconds, so that 1.1h is exactly 66min.
_MILLISECOND = 10**6
_SECOND = 1000 * _MILLISECOND
_HOUR = 3600 * _SECOND
_DAY = 24 * _HOUR
_MONTH = 30 * _DAY

_UNIT_SPELLINGS = {
    1: "ns",
    1000: "us \N{MICRO SIGN}s",
    _MILLISECOND: "ms msec msecs millisecond milliseconds",
    _SECOND: "s sec secs second seconds",
    60 * _SECOND: "m min mins minute minutes",
    _HOUR: "h hr hrs hour hours hourly",
    _DAY: "d day days daily",
    7 * _DAY: "w wk wks week weeks weekly",
    _MONTH: "mo month months monthly",
    90 * _DAY: "quarter quarters quarterly",
    365 * _DAY: "y yr yrs year years yearly",
}
_UNITS = {spelling: length for length, spellings in _UNIT_SPELLINGS.items() for spelling in spellings.split()}
_MULTIPLIERS = {"k": 10**3, "K": 10**3, "M": 10**6, "g": 10**9, "G": 10**9}

# Unicode's white space. Python's has four more control characters.
_SPACES = re.compile(r"[^\S\x1c-\x1f]+")
# A comma between two digits belongs to a number, as in 1,000,000/day: a rate never ends in a digit.
_BETWEEN_RATES = re.compile(r";|(?<![0-9]),|,(?![0-9])")
_SEPARATOR = re.compile(r"(?ai) ?/ ?| per | every | ?rp(?=[sm]$)")
_NOUN = re.compile(r"(?ai) ?(r|reqs?|requests?)$")
_COUNT = re.compile(
    r"(?ai)(?P<number>(?:0|[1-9]\d*(?:_\d+)*)(?:\.\d+)?)(?:e(?P<exponent>[+-]?\d{1,3})| ?(?P<suffix>[kmg]))?"
)
# 1,500 and 1.500 are each one and a half in some countries.
_AMBIGUOUS_COUNT = re.compile(r"(?a)[1-9]\d{0,2}[.,]\d{3}")
# The ways to separate thousands, each with the whole part as its group. The last is India's.
_GROUPED_COUNTS = (
    re.compile(r"(?a)([1-9]\d{0,2}(?:,\d{3})+)(?:\.0+)?"),
    re.compile(r"(?a)([1-9]\d{0,2}(?:\.\d{3})+)(?:,0+)?"),
    re.compile(r"(?a)([1-9]\d{0,2}(?:['\u2019 ]\d{3})+)(?:[.,]0+)?"),
    re.compile(r"(?a)([1-9]\d?(?:,\d{2})+,\d{3})(?:\.0+)?"),
)
_ONE_UNIT = re.compile(r"(?:1 ?)?([^\W\d]+)")
_TERM = re.compile(r"([0-9]+)(?:\.([0-9]+))? ?([^\W\d]+) ?")
_TERMS = re.compile(f"(?:{_TERM.pattern})+")

_NOT_A_RATE = 'expected COUNT/PERIOD, such as "5/min", "100/15min", "1M/day" or "10/min;100/day"'
_UNKNOWN_PERIOD = "the period must be s, min, hour, day, week, month or year, or a duration such as 15min"


@dataclass(frozen=True, slots=True)
class Rate:
    count: int
    """0 denies every request."""
    period_ms: float
    """At least 1, and not always a whole number."""


def parse_rates(limit: object) -> tuple[Rate, ...]:
    """Parses rates such as "10/min;100/day", and returns them with the shortest period first."""
    if not isinstance(limit, str):
        raise TypeError(f'limit: expected a rate, as in limit("5/min"), got {limit!r}')
    rates = _BETWEEN_RATES.split(limit)
    if len(rates) > _MAX_RATES:
        raise _invalid(limit, f"expected at most {_MAX_RATES} rates")
    if len(rates) > 1 and not all(map(str.strip, rates)):
        raise _invalid(limit, "expected a rate on both sides of each semicolon or comma")

    counts: dict[int, int] = {}
    for rate in rates:
        count_text, period_text = _split(rate)
        count = _parse_count(rate, count_text)
        period = _parse_period(rate, period_text)
        if period in counts:
            raise _invalid(limit, "two rates have the same period; keep one of them")
        counts[period] = count
    return tuple(Rate(counts[period], period / _MILLISECOND) for period in sorted(counts))


def _split(rate: str) -> tuple[str, str]:
    """Returns the text of the count and of the period."""
    text = _SPACES.sub(" ", rate).strip(" ")
    text = re.sub(r"(?i)rpm$", "rpm", text)  # the M of RPM cannot be a month
    match _SEPARATOR.split(text):
        case [count, period]:
            return _NOUN.sub("", count), period
    raise _invalid(rate, _NOT_A_RATE)


def _parse_count(rate: str, text: str) -> int:
    if _AMBIGUOUS_COUNT.fullmatch(text):
        raise _invalid(rate, "the count is ambiguous; write a whole number without a separator")
    parts = _COUNT.fullmatch(_ungroup(text))
    if not parts:
        raise _invalid(rate, _NOT_A_RATE)
    if parts["suffix"] == "m":
        raise _invalid(rate, "the count is ambiguous; write M for millions")

    number = Fraction(f"{parts['number']}e{parts['exponent'] or 0}")
    count = number * _MULTIPLIERS.get(parts["suffix"], 1)
    if count.denominator != 1:
        raise _invalid(rate, 'the count must be a whole number; write "1/2s" instead of "0.5/s"')
    if count > _MAX_COUNT:
        raise _invalid(rate, f"the count must be at most {_MAX_COUNT:,}")
    return int(count)


def _ungroup(count: str) -> str:
    for form in _GROUPED_COUNTS:
        if grouped := form.fullmatch(count):
            return re.sub(r"\D", "", grouped[1])
    return count


def _parse_period(rate: str, text: str) -> int:
    one_unit = _ONE_UNIT.fullmatch(text)
    named = _unit_length(rate, one_unit[1]) if one_unit else 0
    if named >= _SECOND:  # a shorter unit needs a number
        return named

    if not _TERMS.fullmatch(text):
        raise _invalid(rate, _UNKNOWN_PERIOD)
    period = 0
    for whole, fraction, name in _TERM.findall(text):
        unit = _unit_length(rate, name)
        if unit >= _MONTH:
            raise _invalid(rate, "months and years have no fixed length; write a number of days, such as 90d")
        period += int(whole) * unit + _fraction_of(unit, fraction)
    if not _MILLISECOND <= period <= _MAX_DAYS * _DAY:
        raise _invalid(rate, f"the period must be between 1ms and {_MAX_DAYS} days")
    return period


def _unit_length(rate: str, name: str) -> int:
    if name == "M":
        raise _invalid(rate, "'M' could be a minute or a month; write min or month")
    length = _UNITS.get(name.replace("İ", "i").lower())  # a Turkish locale capitalizes "min" with İ
    if length is None:
        raise _invalid(rate, _UNKNOWN_PERIOD)
    return length


def _fraction_of(unit: int, digits: str) -> int:
    """Returns the length of the digits after a point.

    It rounds like Go's time.ParseDuration, whose largest unit is the hour.
    """
    base = min(unit, _HOUR)
    significant = digits[:18]
    last_place = base / 10 ** len(significant)
    return int(float(significant or 0) * last_place) * (unit // base)


def _invalid(rate: str, reason: str) -> ValueError:
    return ValueError(f"limit: invalid rate {rate!r}: {reason}")
