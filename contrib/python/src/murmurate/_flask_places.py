"""Finds the place of a limit in the Flask application that is serving a request."""

from typing import Any, NamedTuple

from flask import Blueprint, Flask, current_app, request
from flask.blueprints import BlueprintSetupState
from werkzeug.routing import Rule

from ._gate import Gate
from ._names import APPLICATION, Place, Route, method_list
from ._views import Declared, limits_of, route_of, tied_methods

# The entries of an application's `extensions`.
_BLUEPRINT_LIMITS = "murmurate.blueprint_limits"
_VIEW_PLACES = "murmurate.view_places"
# A view that creates a limit for each request would add places without end.
_MAX_VIEW_PLACES = 4096


class _BlueprintLimit(NamedTuple):
    pattern: str
    earlier: list[Gate[Any]]
    """The limits of the blueprints that were registered before, with the same pattern."""


def record_blueprint(gate: Gate[Any], state: BlueprintSetupState) -> None:
    """Notes the prefix at which a limited blueprint is being registered, which Flask does not keep."""
    limits: dict[tuple[str, Gate[Any]], _BlueprintLimit] = state.app.extensions.setdefault(_BLUEPRINT_LIMITS, {})
    name = f"{state.name_prefix}.{state.name}".lstrip(".")
    prefix = (state.url_prefix or "").rstrip("/")
    pattern = f"{state.subdomain or ''}{prefix}/*"
    earlier = [other for (_, other), limit in limits.items() if limit.pattern == pattern]
    limits.setdefault((name, gate), _BlueprintLimit(pattern, earlier))


def group_place(gate: Gate[Any], group: Flask | Blueprint) -> Place:
    if isinstance(group, Flask):
        return Place(APPLICATION.label, (group.name,), APPLICATION.route)
    app = _application()
    # A blueprint has another name each time it is registered.
    name = next(name for name in request.blueprints if app.blueprints.get(name) is group)
    limit: _BlueprintLimit = app.extensions[_BLUEPRINT_LIMITS][name, gate]
    earlier = tuple(other.traits() for other in limit.earlier)
    return Place(name, (app.name, "blueprint"), Route("", limit.pattern, earlier))


def view_place(gate: Gate[Any], view_name: str) -> Place:
    app = _application()
    rule = request.url_rule
    if rule is None:  # the view is an error handler
        return Place("unrouted", (app.name, view_name))

    places: dict[object, Place] = app.extensions.setdefault(_VIEW_PLACES, {})
    # Rules are not hashable, but live as long as their application.
    key = (id(rule), gate, view_name, request.method)
    place = places.get(key)
    if place is None:
        if len(places) >= _MAX_VIEW_PLACES:
            places.clear()
        place = places[key] = _routed_place(app, rule, gate, view_name)
    return place


def _application() -> Flask:
    app: Flask = current_app._get_current_object()  # type: ignore[attr-defined]
    return app


def _routed_place(app: Flask, rule: Rule, gate: Gate[Any], view_name: str) -> Place:
    pattern = _pattern(rule)
    # A view that is registered once for each method has one counter, or a caller could choose between several.
    methods: dict[str, set[str]] = {}
    for other in app.url_map.iter_rules():
        if _pattern(other) == pattern:
            methods.setdefault(other.endpoint, set()).update(_declared_methods(other))

    limits: dict[str, list[Declared]] = {
        endpoint: limits_of(app.view_functions.get(endpoint), method_list(declared))
        for endpoint, declared in methods.items()
    }
    on_pattern = [declared for listed in limits.values() for declared in listed]
    own = limits.get(rule.endpoint, [])
    tied = tied_methods(gate, view_name, request.method, own)
    route = route_of(gate, view_name, tied, pattern, own, on_pattern)
    return Place(f"{tied} {_path(rule)}".lstrip(), (app.name, rule.endpoint, view_name), route)


def _declared_methods(rule: Rule) -> set[str]:
    added_by_flask = {"OPTIONS"} if getattr(rule, "provide_automatic_options", False) else set()
    return (rule.methods or set()) - added_by_flask


def _pattern(rule: Rule) -> str:
    return (rule.host or rule.subdomain or "") + _path(rule)


def _path(rule: Rule) -> str:
    """A view that is registered both with and without a final slash has one route."""
    return rule.rule.rstrip("/") or "/"
