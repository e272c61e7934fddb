"""Finds out whether a limit belongs to a route, a router or the application."""

from copy import copy
from functools import cache, wraps
from typing import Any
from weakref import WeakValueDictionary

from fastapi import APIRouter

from .._asgi import Scope
from .._limit import APPLICATION, Place
from .._routing import application_details, route_label

# The attribute of a Depends object that names the router which has given it to a route.
_ROUTER = "_murmurate_router"

# The dependencies that are limits, by their id.
_limits: WeakValueDictionary[int, object] = WeakValueDictionary()


def track(dependency: object) -> None:
    """Prepares `place_of` for a new limit."""
    _limits[id(dependency)] = dependency
    _observe_routers()


def place_of(scope: Scope, dependency: object) -> Place:
    """Returns where the request's route has a limit from."""
    # The route holds the cache, so that a limit does not keep alive every application that a factory has made.
    places: dict[object, Place] = scope["route"].__dict__.setdefault("_murmurate_places", {})
    if dependency not in places:
        places[dependency] = _find_place(scope, dependency)
    return places[dependency]


def _find_place(scope: Scope, dependency: object) -> Place:
    app = scope["app"]
    route = scope["route"]
    details = application_details(scope, app, route)
    if _declaration(app.router, dependency):
        return APPLICATION._replace(details=details)
    router = getattr(_declaration(route, dependency), _ROUTER, None)
    if router is not None:
        return Place("router", (*details, router))
    return Place(route_label(route), details)


def _declaration(owner: object, dependency: object) -> object:
    """Returns the Depends object by which a route or router lists a dependency, or None."""
    listed = getattr(owner, "dependencies", ())
    return next((depends for depends in listed if depends.dependency is dependency), None)


@cache
def _observe_routers() -> None:
    """Wraps APIRouter.include_router, once.

    It copies the router's dependencies to each route and then forgets the router. After that, a router's
    limit, which is one counter, looks like one Depends object on several routes, which is a counter for each.
    """
    include_router = APIRouter.include_router

    @wraps(include_router)
    def wrapped(self: APIRouter, router: APIRouter, **options: Any) -> None:
        earlier = len(self.routes)
        include_router(self, router, **options)
        shared = [*router.dependencies, *(options.get("dependencies") or ())]
        _mark_routes(self.routes[earlier:], shared, self.prefix + options.get("prefix", ""))

    APIRouter.include_router = wrapped  # type: ignore[method-assign]


def _mark_routes(routes: list[Any], shared: list[Any], prefix: str) -> None:
    # Routers have no names and may have equal prefixes, but each has routes of its own.
    name = min(map(route_label, routes), default="")
    limits = {id(depends) for depends in shared if id(depends.dependency) in _limits}
    for route in routes:
        listed = getattr(route, "dependencies", [])
        for index, depends in enumerate(listed):
            if id(depends) in limits:
                listed[index] = _marked(depends, name)
            elif hasattr(depends, _ROUTER):  # from a router within this one
                listed[index] = _marked(depends, f"{prefix} {getattr(depends, _ROUTER)}")


def _marked(depends: object, router: str) -> object:
    marked = copy(depends)
    marked.__dict__[_ROUTER] = router  # the class is frozen
    return marked
