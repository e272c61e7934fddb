"""Merges a limit's headers with those of a response, such as a proxied one. See httpapi/response/tighter.go."""

import math
import re
from collections.abc import Mapping

_STATE = "ratelimit"
_POLICY = "ratelimit-policy"
_DIALECTS = ("ratelimit-", "x-ratelimit-")
_FIGURES = ("limit", "remaining", "reset")
_ITEM = re.compile(r'(?:"(?:\\.|[^"\\])*"|[^,])+')
_NAME = re.compile(r'"((?:\\.|[^"\\])*)"|([^;]*)')
_REMAINING = re.compile(r";\s*[ra]=(\d+)")

LIMIT_HEADERS = frozenset([_STATE, _POLICY, *(dialect + figure for dialect in _DIALECTS for figure in _FIGURES)])

# The values of headers, by their names in lower case. Several lines are joined by commas.
Values = Mapping[str, str]


def tighter_headers(own: Values, shown: Values, *, is_denied: bool) -> dict[str, str]:
    """Returns the headers to set, in the dialects that `own` has. An empty value removes its header.

    A list that loses no item is left out, so that each limit keeps its own line.
    """
    merged = _joined_lists(own, shown)
    for name in (_STATE, _POLICY):
        if name in own and name in shown and merged.get(name) == f"{shown[name]}, {own[name]}":
            del merged[name]
    for dialect in _DIALECTS:
        if dialect + "remaining" in own:
            merged |= _tighter_figures(dialect, own, shown, is_denied)
    return merged


def _tighter_figures(dialect: str, own: Values, shown: Values, is_denied: bool) -> dict[str, str]:
    """Limit, Remaining and Reset are those of the limit that has less left, or of one that has denied the request."""
    names = [dialect + figure for figure in _FIGURES]
    last = {name: shown.get(name, "").rpartition(",")[2].strip() for name in names}

    def shown_minus_own(figure: str) -> float:
        return _number(last[dialect + figure]) - _number(own.get(dialect + figure, ""))

    left = shown_minus_own("remaining")
    is_tighter = is_denied or left < 0 or (left == 0 and shown_minus_own("reset") > 0)
    return {name: last[name] if is_tighter and last[name] else own.get(name, "") for name in names}


def _joined_lists(own: Values, shown: Values) -> dict[str, str]:
    """The lists get the limits of both. Of two with one name, only the one that has less left stays."""
    own_states, own_policies = _items(own, _STATE), _items(own, _POLICY)
    if not own_states and not own_policies:
        return {}
    states, policies = _items(shown, _STATE), _items(shown, _POLICY)

    # Revision 07 has a dictionary, as in "limit=100, remaining=99, reset=5", which cannot join a list.
    member = next((item for item in states if item.startswith("remaining=")), None)
    if member is not None:
        left = _number(member.removeprefix("remaining="))
        is_tighter = all(left < _remaining(item) for item in own_states)
        return _lists(states, policies) if is_tighter else _lists(own_states, own_policies)

    own_left = {_name(item): _remaining(item) for item in own_states}
    tighter = {_name(item) for item in states if _remaining(item) < own_left.get(_name(item), math.nan)}
    return _lists(_joined(states, own_states, tighter), _joined(policies, own_policies, tighter))


def _joined(shown: list[str], own: list[str], tighter: set[str]) -> list[str]:
    """Where both lists have a name, the item of `shown` stays only if that name is in `tighter`."""
    own_names = set(map(_name, own))
    kept = [item for item in shown if _name(item) in tighter or _name(item) not in own_names]
    kept_names = set(map(_name, kept))
    return kept + [item for item in own if _name(item) not in kept_names]


def _lists(states: list[str], policies: list[str]) -> dict[str, str]:
    return {_STATE: ", ".join(states), _POLICY: ", ".join(policies)}


def _items(values: Values, name: str) -> list[str]:
    items = (item.strip() for item in _ITEM.findall(values.get(name, "")))
    return [item for item in items if item]


def _name(item: str) -> str:
    """Revision 12 of the draft compares names without case."""
    name = _NAME.match(item)
    return (name[1] or name[2] or "").lower() if name else ""


def _remaining(item: str) -> float:
    parameter = _REMAINING.search(_NAME.sub("", item, count=1))
    return _number(parameter[1] if parameter else "")


def _number(text: str) -> float:
    """Returns NaN, which is never the tighter figure, for a text that is not a number."""
    try:
        return float(text)
    except ValueError:
        return math.nan
