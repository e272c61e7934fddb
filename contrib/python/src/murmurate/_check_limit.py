"""A check whose limit is a rate, such as "5/min"."""

from collections.abc import Mapping
from functools import lru_cache

from ._fields import JSON
from ._rate import parse_rates

_cached_rates = lru_cache(maxsize=1024)(parse_rates)


def validate_rate(check: JSON) -> None:
    """Raises ValueError if a one-line limit has an invalid rate, so that the mistake shows even if no node runs."""
    limit = check.get("limit")
    rate = limit.get("rate") if isinstance(limit, Mapping) and _is_one_line(limit) else limit
    if isinstance(rate, str):
        _cached_rates(rate)


def _is_one_line(limit: JSON) -> bool:
    """A limit with other settings is left to the node, because its rate may be one of money or of a calendar period."""
    given = {field for field, value in limit.items() if value is not None}
    return given <= {"rate", "name", "burst"}
