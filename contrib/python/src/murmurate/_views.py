"""Finds the limits that decorate a Flask or Django view, without importing either.

Neither framework lists the decorators of a view, and a request need not meet all limits of its route: a view class
can have one on each method. But a decorator must hold what it wraps, so the view leads to each of its limits.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from http import HTTPMethod
from types import FunctionType, MethodType
from typing import Any, NamedTuple

from ._gate import Gate
from ._names import Route, method_list

_HANDLERS = {method.lower(): method.lower() for method in HTTPMethod}
_DISPATCHERS = ("dispatch", "dispatch_request")


class Declared(NamedTuple):
    """A limit on a view."""

    gate: Gate[Any]
    methods: str
    function_name: str


def limits_of(view: object, methods: str = "") -> list[Declared]:
    """Returns the limits of a view whose route has these methods, outermost first."""
    parts = [(view, methods)]
    # REST framework's view sets have `cls`, and `actions` that give the handler of each method.
    view_class = getattr(view, "view_class", None) or getattr(view, "cls", None)
    if isinstance(view_class, type):
        parts += _class_parts(view_class, getattr(view, "actions", None), methods)
    return [
        Declared(gate, part_methods, getattr(part, "__qualname__", ""))
        for part, part_methods in parts
        for gate in _gates_in(part, set())
    ]


def route_of(
    gate: Gate[Any], function_name: str, pattern: str, own: list[Declared], on_pattern: Iterable[Declared]
) -> Route | None:
    """Returns the route of a limit, or None if it is not among the `own` limits of the request's view.

    `on_pattern` has the limits of all views with this pattern, in the order of their routes.
    """
    found = [declared for declared in own if declared.gate is gate]
    if not found:
        return None
    # One limit object may be on both `get` and `post`, and then has a counter for each.
    methods = next((declared for declared in found if declared.function_name == function_name), found[0]).methods
    gates = list(dict.fromkeys(declared.gate for declared in [*on_pattern, *own] if declared.methods == methods))
    earlier = gates[: gates.index(gate)]
    return Route(methods, pattern, tuple(other.traits() for other in earlier))


def _class_parts(view_class: type, actions: dict[str, str] | None, methods: str) -> list[tuple[object, str]]:
    """Returns the attributes of a view class that may have limits, each with the methods that it serves."""
    handlers = actions or _HANDLERS
    dispatchers: list[tuple[object, str]] = []
    others: list[tuple[object, str]] = []
    for base in view_class.__mro__:
        attributes = vars(base)
        for name, value in attributes.items():
            served = [method for method, handler in handlers.items() if handler in attributes]
            served = [method for method in served if attributes[handlers[method]] is value]
            if name in _DISPATCHERS:
                dispatchers.append((value, methods))
            elif served:
                others.append((value, method_list(served)))
            elif not actions and type(value) is FunctionType:  # the other methods of a view set serve other routes
                others.append((value, methods))
    return dispatchers + others


def _gates_in(value: Any, seen: set[int]) -> Iterator[Gate[Any]]:
    if id(value) in seen:
        return
    seen.add(id(value))
    held = _held_by(value)
    yield from (item for item in held if type(item) is Gate)
    for item in held:
        yield from _gates_in(item, seen)


def _held_by(value: Any) -> list[object]:
    """Returns what a wrapper may call."""
    kind = type(value)  # isinstance would evaluate lazy proxies, such as current_app
    if kind is FunctionType:
        held = [vars(value).get("__wrapped__")]
        for cell in value.__closure__ or ():
            with suppress(ValueError):  # the variable has no value yet
                held.append(cell.cell_contents)
        return held
    if kind is MethodType:
        return [value.__func__]
    if kind is partial:
        return [value.func, *value.args]
    if kind in (list, tuple):  # Django's method_decorator keeps its decorators in one
        return [item for item in value if type(item) is FunctionType]
    return []
