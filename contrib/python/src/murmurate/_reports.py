"""What the handler of one request reports, joined into one settlement."""

from collections.abc import Mapping
from typing import Any

from ._fields import JSON

# The most calls that a node takes in one settlement.
_MAX_CALLS = 1000


class Reports:
    """The reports of one request. It is false until there is something to settle, and is not thread-safe."""

    def __init__(self) -> None:
        self._fields: dict[str, Any] = {}  # either cost, or costs, amounts, usage and calls
        # Apart from the costs, because a stream names its model long before its usage, and that
        # must not use up the receipt.
        self._model: str | None = None
        # Whether more counts are to come. None if the handler does not mark its reports.
        self._partial: bool | None = None

    def __bool__(self) -> bool:
        return bool(self._fields)

    def merge(self, report: JSON) -> None:
        """Replaces the costs and the usage of earlier reports name by name. The report must be valid."""
        self._model = report.get("model") or self._model
        if "cost" in report:
            self._fields = {"cost": report["cost"]}
            self._partial = None
            return

        kinds = [kind for kind in ("costs", "amounts", "usage") if report.get(kind)]
        if not kinds:
            # Only counts can complete a stream, and the empty events that follow its usage do not reopen it.
            if report.get("partial") and "usage" not in self._fields:
                self._partial = True
            return
        if "partial" in report or self._partial is not None:
            self._partial = report.get("partial", False)
        self._fields.pop("cost", None)
        for kind in kinds:
            earlier = self._fields.get(kind, {})
            self._fields[kind] = _merge_usage(earlier, report[kind]) if kind == "usage" else earlier | report[kind]

    def add(self, call: JSON) -> None:
        """Adds a finished call, which must be valid."""
        calls = self._fields.setdefault("calls", [])
        if len(calls) == _MAX_CALLS:
            raise ValueError(f"a request can add at most {_MAX_CALLS} calls")
        calls.append({**call, "usage": _merge_usage({}, call["usage"])})
        self._fields.pop("cost", None)

    def settlement(self, *, aborted: bool) -> JSON:
        """Returns the fields to send. `aborted` says that the handler did not run to its end."""
        if "cost" in self._fields:
            return self._fields
        partial = self._partial
        if partial is None:
            # A provider sends its counts last, so a handler that aborts has probably missed them. The costs
            # that it has counted itself are right at any time.
            partial = aborted and ("usage" in self._fields or "calls" in self._fields)
        return {**self._fields, "model": self._model, "partial": partial}


def _merge_usage(earlier: object, later: JSON) -> dict[str, Any]:
    """A later field replaces an earlier one, except with None or 0: events use those for counts they do not repeat."""
    merged = dict(earlier) if isinstance(earlier, Mapping) else {}
    for name, given in later.items():
        value = given.model_dump() if hasattr(given, "model_dump") else given
        says_nothing = value is None or (value == 0 and name in merged)
        if not says_nothing:
            merged[name] = _merge_usage(merged.get(name), value) if isinstance(value, Mapping) else value
    return merged
