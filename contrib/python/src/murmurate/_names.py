"""The names of counters, for limits to which the application has given none.

A name identifies counts and overrides, so neither rule may change between releases. Nothing that a caller sends
may enter a name, because each new name is a fresh counter.
"""

import hashlib
import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from ._application import APPLICATION_VARIABLE, is_stock_name
from ._calls import log

_MAX_LABEL_LENGTH = 200
_MAX_READABLE_BYTES = 48
_WORD = re.compile(r"[A-Za-z0-9_]+")
_COST_OF_RENAMING = "that restarts the counts once, and overrides must be set again"


class Traits(NamedTuple):
    """What tells the limits of one route apart."""

    application: str
    """From the option or the variable. Empty if there is neither."""
    period: str
    """The shortest period in milliseconds, or "any" if a function chooses the rate."""
    key_kind: str
    """Either "address" or "key"."""


class Route(NamedTuple):
    """What a limit covers, as the application has declared it."""

    methods: str = ""
    """The result of `method_list`."""
    pattern: str = ""
    """Empty for a whole application."""
    earlier: tuple[Traits | None, ...] | None = None
    """The limits that the program declares before this one, with the same methods and pattern.

    It is None where every request meets all such limits in the same order, which then numbers them.
    """


class Place(NamedTuple):
    """What a limit is attached to. It must be the same in every process."""

    label: str
    """The route's pattern, or the like. Callers see it in the response's headers."""
    details: tuple[str, ...] = ()
    """What else in the code tells places apart. The first is the framework's name for the application."""
    route: Route | None = None
    """None if the framework does not show the limit on any route."""
    doubt: str = ""
    """What the framework did not reveal, if the place is a guess. It completes "cannot tell ..."."""
    has_django_setting: bool = False
    """Whether the first detail is Django's setting MURMURATE_APPLICATION, which wins over the variable."""


APPLICATION = Place("app", route=Route())


@dataclass(slots=True)
class Name:
    text: str
    warnings: tuple[str, ...] = ()
    """The risks of this name in a cluster, until they have been logged."""

    def log_warnings(self) -> None:
        for warning in self.warnings:
            _warn_once(warning)
        self.warnings = ()


def method_list(methods: Iterable[str]) -> str:
    """Joins the methods of a route. It leaves out the HEAD that frameworks add to GET."""
    names = {method.upper() for method in methods}
    if "GET" in names:
        names.discard("HEAD")
    return ",".join(sorted(names))


def route_name(traits: Traits, route: Route, number: int) -> str:
    """Applies the rule that the Go and JavaScript middleware share. A node uses the result unchanged."""
    identity = f"{traits.application}\n{route.methods}\n{route.pattern}\n{traits.period}\n{traits.key_kind}"
    digest = hashlib.sha256(identity.encode(errors="surrogateescape")).hexdigest()

    words = _WORD.findall(f"{traits.application} {route.methods} {route.pattern}")
    if traits.key_kind != "address":
        words += ["by", "key"]
    readable = "-".join(words)
    if not readable[:1].isalpha():
        readable = "limit-" + readable
    readable = readable[:_MAX_READABLE_BYTES].rstrip("-")

    name = f"{readable}.{digest[:10]}"
    return name if number == 1 else f"{name}.{number}"


# The label and details of the first place that got each name from its route.
_first_places: dict[str, tuple[str, tuple[str, ...]]] = {}


@lru_cache(maxsize=4096)
def name_from_route(place: Place, traits: Traits, position: int) -> Name:
    """Names a limit of a named application. `position` counts the earlier limits with the same route and traits."""
    assert place.route is not None
    text = route_name(traits, place.route, position + 1)
    warnings = _application_warnings(traits.application, f"choose another for {APPLICATION_VARIABLE} or the option")
    if position > 0:
        warnings.append(_order_warning(text, "route, period and kind of key", "give each of them a name"))

    # Two Flask applications behind a dispatcher cannot see each other, or the prefixes at which they are mounted.
    where = (place.label, place.details)
    if _first_places.setdefault(text, where) != where:
        warnings.append(
            f"limit {text!r}: two parts of this process have this route, and share its counter; give each part "
            f"its own application option, or each limit a name; {_COST_OF_RENAMING}"
        )
    return Name(text, tuple(warnings))


@lru_cache(maxsize=4096)
def name_from_code(place: Place, application: str, position: int, has_fixed_period: bool) -> Name:
    """Names a limit whose application has no name, or whose route is unknown.

    `position` counts the earlier limits with the same place and period.
    """
    details = (*place.details, application) if application else place.details
    # Functions are numbered apart, from -1 down, so that what one returns cannot move another limit's counter.
    number = position if has_fixed_period else -1 - position
    identity = "\n".join([place.label, *details, str(number)])
    digest = hashlib.sha256(identity.encode(errors="surrogateescape")).hexdigest()
    # A node shows only the first line.
    text = f"{place.label[:_MAX_LABEL_LENGTH]}\n{digest[:16]}"

    if place.doubt:  # this can make limits share a counter even on a private node
        _warn_once(
            f"cannot tell {place.doubt}, so limits may share a counter; "
            f'give each a name, such as name="login"; {_COST_OF_RENAMING}'
        )
    return Name(text, tuple(_code_warnings(place, application, position)))


def _code_warnings(place: Place, application: str, position: int) -> list[str]:
    order_fix = "give each of them a name"
    if application:
        warnings = _application_warnings(application, f"choose another for {APPLICATION_VARIABLE} or the option")
    elif place.has_django_setting:
        warnings = _application_warnings(place.details[0], f"choose another for the setting {APPLICATION_VARIABLE}")
    else:
        set_variable = f"set the environment variable {APPLICATION_VARIABLE} to the name of your service"
        warnings = _application_warnings(place.details[0], set_variable)
        order_fix += f", or if just one has a key function, {set_variable}"

    if position > 0:
        warnings.append(_order_warning(place.label, "route and period", order_fix))
    if application and not place.doubt:
        warnings.append(
            f"limit {place.label!r}: it is on {place.details[-1]!r}, which is not the view of a route, so renaming "
            f"that function or the application would lose its counts and overrides; give the limit a name; "
            f"{_COST_OF_RENAMING}"
        )
    return warnings


def _application_warnings(application: str, fix: str) -> list[str]:
    if not is_stock_name(application):
        return []
    warning = (
        f"this application has the common name {application!r}, so it shares the counters of equal routes with any "
        f"other application of that name on the same nodes; {fix}; {_COST_OF_RENAMING}"
    )
    return [warning]


def _order_warning(where: str, shared: str, fix: str) -> str:
    return (
        f"limit {where!r}: only its order tells it from another limit with the same {shared}, so adding, removing "
        f"or moving one gives its counts and overrides to another; {fix}; {_COST_OF_RENAMING}"
    )


@lru_cache(maxsize=4096)
def _warn_once(text: str) -> None:
    log.warning("%s", text)
