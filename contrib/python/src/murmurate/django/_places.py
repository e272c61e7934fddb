"""Finds the place of a limit in a Django project."""

# Django has no type hints.
# mypy: disable-error-code="import-untyped"

from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any

from django.conf import settings
from django.http import HttpRequest
from django.urls import LocalePrefixPattern, ResolverMatch, URLResolver, get_resolver, get_urlconf
from django.utils import translation

from .._application import application_from_environment
from .._gate import Gate
from .._names import APPLICATION, Place
from .._options import KNOWN_METHODS
from .._views import limits_of, route_of, tied_methods
from ._ninja import operation_limits, operation_name

# The includes that lead to a view, followed by its own pattern.
_Patterns = tuple[Any, ...]


def project_place() -> Place:
    project, has_setting = _project()
    return APPLICATION._replace(details=(project,), has_django_setting=has_setting)


def application_name() -> str:
    project, has_setting = _project()
    return project if has_setting else application_from_environment() or project or "django"


def view_place(gate: Gate[HttpRequest], request: HttpRequest, view: Callable[..., Any], view_name: str) -> Place:
    project, has_setting = _project()
    match = getattr(request, "resolver_match", None)  # the requests of Django Ninja's test client lack it
    if match is None or not match.tried:  # an error handler, or a test that calls the view itself
        return Place("unrouted", (project, operation_name(view) or view_name), has_django_setting=has_setting)
    method = request.method if request.method in KNOWN_METHODS else ""  # invented ones must not fill the cache
    return _routed_place(gate, _matched_patterns(match), view_name, method, project, has_setting)


def _project() -> tuple[str, bool]:
    """Returns the project's name, and whether that is the setting MURMURATE_APPLICATION."""
    chosen = getattr(settings, "MURMURATE_APPLICATION", None)
    name = chosen or getattr(settings, "ROOT_URLCONF", "")
    # ROOT_URLCONF may be a module, whose text includes the directory of this deploy.
    return str(getattr(name, "__name__", name)), bool(chosen)


def _matched_patterns(match: ResolverMatch) -> _Patterns:
    if "format" in match.kwargs and len(match.tried) > 1:
        # REST framework follows each pattern with a copy for /login.json, which must not be a fresh counter.
        original = match.tried[-2]
        if original[-1].callback is match.func:
            return tuple(original)
    return tuple(match.tried[-1])


@lru_cache(maxsize=4096)
def _routed_place(
    gate: Gate[HttpRequest], patterns: _Patterns, view_name: str, method: str, project: str, has_setting: bool
) -> Place:
    pattern = _join(patterns)
    own = limits_of(patterns[-1].callback)
    urlconf = get_urlconf() or getattr(settings, "ROOT_URLCONF", None)  # a test may have resolved the path by itself
    views = _views_by_pattern(get_resolver(urlconf)).get(pattern, []) if urlconf else []
    on_pattern = [declared for view in views for declared in limits_of(view)]
    # Operations are not among `own`, which would rename their limits and so restart their counts.
    operations = [declared for view in views or [patterns[-1].callback] for declared in operation_limits(view)]
    tied = tied_methods(gate, view_name, method, [*own, *operations])
    route = route_of(gate, view_name, tied, pattern, own, on_pattern)
    return Place(f"{tied} {pattern}".lstrip(), (project, view_name), route, has_django_setting=has_setting)


@lru_cache(maxsize=16)
def _views_by_pattern(resolver: URLResolver) -> dict[str, list[object]]:
    """Several views have one pattern if their paths differ only in a final slash or the prefix of a language."""
    views: dict[str, list[object]] = {}
    for patterns in _all_patterns(resolver, ()):
        views.setdefault(_join(patterns), []).append(patterns[-1].callback)
    return views


def _all_patterns(resolver: URLResolver, includes: _Patterns) -> Iterator[_Patterns]:
    for entry in resolver.url_patterns:
        if isinstance(entry, URLResolver):
            yield from _all_patterns(entry, (*includes, entry))
        else:
            yield (*includes, entry)


@lru_cache(maxsize=4096)
def _join(patterns: _Patterns) -> str:
    """Unlike ResolverMatch.route, the result does not depend on the caller's language."""
    with translation.override(None):
        parts = [str(entry.pattern) for entry in patterns if not isinstance(entry.pattern, LocalePrefixPattern)]
    return "/" + "".join(part.removeprefix("^") for part in parts).rstrip("/$")
