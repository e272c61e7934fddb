"""Finds where a route or middleware is mounted in a Starlette or FastAPI application, without importing either."""

from collections.abc import Mapping
from typing import Any


def application_details(scope: Mapping[str, Any], app: object, part: object) -> tuple[str, str]:
    """Returns the title of an application, and the patterns of the mounts that lead to a part of it.

    The scope's root_path cannot serve: under a mount such as /{tenant}, the caller chooses it.
    """
    mounts = _search(scope.get("router"), part, set())
    return str(getattr(app, "title", "")), mounts or ""


def route_label(route: object) -> str:
    """Returns the declared methods and pattern of a route or mount, such as "GET /users/{id}"."""
    methods = ",".join(sorted(getattr(route, "methods", None) or ()))
    pattern = getattr(route, "path", None) or getattr(route, "host", "")
    return f"{methods} {pattern}".strip()


def _search(current: object, part: object, seen: set[int]) -> str | None:
    if current is part:
        return ""
    if current is None or id(current) in seen:
        return None
    seen.add(id(current))

    attributes = getattr(current, "__dict__", {})
    wrapped = [attributes.get(name) for name in ("middleware_stack", "app", "router")]
    for child in [*wrapped, *attributes.get("routes", ())]:
        rest = _search(child, part, seen)
        if rest is not None:
            is_route = hasattr(current, "matches")
            return route_label(current) + rest if is_route else rest
    return None
