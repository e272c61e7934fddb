"""A check whose limit is a rate, such as "5/min". Nodes of release 0.6 take that only from middleware."""

from collections.abc import Mapping
from functools import lru_cache

from ._errors import RefusedError
from ._fields import JSON
from ._local.answer import MILLISECOND, shown_name
from ._rate import parse_rates, with_semicolons

# The name of a limit that has none.
_DEFAULT_NAME = "inline"

_cached_rates = lru_cache(maxsize=1024)(parse_rates)


def with_portable_limit(check: JSON) -> JSON:
    """Returns a check with its limit in the form that the most nodes take. The counter stays the same.

    It raises ValueError for an invalid rate, so that the mistake shows even if no node runs.
    """
    limit = _one_line_limit_of(check)
    if limit is None:
        return check
    rate, *others = _cached_rates(limit["rate"])
    if others:
        return {**check, "limit": {**limit, "rate": with_semicolons(limit["rate"])}}

    period = round(rate.period_ms * MILLISECOND)
    spelled_out = {
        "name": shown_name(limit["name"], period) if limit.get("name") else None,
        "algorithm": "token_bucket" if "burst" in limit else "sliding_log",
        "count": rate.count,
        "period": f"{period}ns",
        "burst": limit.get("burst"),
    }
    return {**check, "limit": spelled_out}


def admit_call_after(refusal: RefusedError, check: JSON) -> JSON:
    """Returns the call to /v1/admit that replaces a check if an old node has refused its several rates.

    Otherwise it raises a RefusedError.
    """
    limit = _one_line_limit_of(check)
    is_old_node = (refusal.field or "").endswith("limit.algorithm")  # in a batch, the check's index comes first
    if limit is None or not is_old_node:
        raise refusal
    if not check.get("key"):
        raise RefusedError("key: is required with a limit", 400, "key")
    if check.get("peek") or check.get("cost") == 0 or "burst" in limit:
        detail = "limit: the node is too old for a peek, a wait or a burst with several rates: upgrade it"
        raise RefusedError(detail, 400, "limit")
    name = limit.get("name") or _DEFAULT_NAME
    return {**check, "limit": None, "peek": None, "rate": limit["rate"], "name": name, "request": {"method": "POST"}}


def _one_line_limit_of(check: JSON) -> JSON | None:
    """Returns None unless the limit has a rate, and nothing that a one-line limit lacks."""
    limit = check.get("limit")
    if isinstance(limit, str):
        return {"rate": limit}
    if not isinstance(limit, Mapping):
        return None
    given = {field: value for field, value in limit.items() if value is not None}
    has_texts = isinstance(given.get("rate"), str) and isinstance(given.get("name", ""), str)
    return given if has_texts and given.keys() <= {"rate", "name", "burst"} else None
