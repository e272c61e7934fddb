"""The throttles of Django REST framework, with their counters in the nodes.

They replace the classes of the same names in rest_framework.throttling, and read the same settings.
"""

# Django and REST framework have no type hints.
# mypy: disable-error-code="import-untyped, misc"

import math
from functools import lru_cache
from typing import Any, Literal, NamedTuple

from rest_framework import throttling
from rest_framework.exceptions import APIException
from rest_framework.request import Request
from rest_framework.settings import api_settings

from .._client import Client
from .._gate import Gate, route_gate
from .._keys import parse_address
from .._names import Place, Route
from .._options import LimitOptions
from .._verdict import Refusal
from ._http import DjangoRequest, decide, finish, take_charge
from ._places import application_name

__all__ = ["AnonRateThrottle", "ScopedRateThrottle", "SimpleRateThrottle", "UserRateThrottle"]

_FailureMode = Literal["local", "allow", "deny"]


class _Caller(NamedTuple):
    """Whose counter to charge. With neither field, it is that of the request's address."""

    key: str = ""
    ip: str = ""


class _Request(DjangoRequest):
    proxy_advice = 'set REST_FRAMEWORK["NUM_PROXIES"] to the number of your proxies'
    no_proxy_advice = 'set REST_FRAMEWORK["NUM_PROXIES"] to 0'


class SimpleRateThrottle(throttling.SimpleRateThrottle):
    """Counts by the `get_cache_key` of a subclass. All views with the same scope share its counters."""

    client: Client | None = None
    """Default: one for MURMURATE_SERVER."""
    failure_mode: _FailureMode = "local"
    """What happens if no node answers. By default each process counts, as with Django's default cache."""

    _wait: float | None = None

    def allow_request(self, request: Request, view: Any) -> bool:
        if self.rate is None:
            return True
        self.key = self.get_cache_key(request, view)
        if self.key is None:
            return True

        caller = self._caller(request)
        scope = f"throttle:{self.scope}"
        rate = f"{self.num_requests}/{self.duration}s"
        application = application_name()
        gate = _gate(application, scope, rate, bool(caller.key), self.client, self.failure_mode)
        place = Place(scope, application, Route("", scope, earlier=()))
        if hasattr(view, "finalize_response") and take_charge(request):
            _finish_with(view)
        verdict = decide(gate, caller, _Request(request), place)
        if isinstance(verdict, Refusal):
            self._note_refusal(verdict, view)
            return bool(self.throttle_failure())
        return True

    def wait(self) -> float | None:
        return self._wait

    def get_ident(self, request: Request) -> str | None:
        """Believes X-Forwarded-For only with NUM_PROXIES, because a caller could otherwise choose its counter."""
        is_configured = api_settings.NUM_PROXIES is not None
        ident: str | None = super().get_ident(request) if is_configured else request.META.get("REMOTE_ADDR")
        return ident

    def _caller(self, request: Request) -> _Caller:
        """Reduces a cache key to the user's ID or the address, by which operators look a caller up."""
        key = str(self.key).removeprefix(f"throttle_{self.scope}_")
        ident = str(self.get_ident(request))
        if key != ident:
            return _Caller(key=key)
        is_peer = api_settings.NUM_PROXIES is None and ident == str(request.META.get("REMOTE_ADDR"))
        if is_peer or ident in ("", "None"):  # the node applies its trusted proxies
            return _Caller()
        if parse_address(ident):
            return _Caller(ip=ident)
        return _Caller(key=str(self.key))  # the prefix keeps a header's text from naming a user

    def _note_refusal(self, refusal: Refusal, view: Any) -> None:
        if not refusal.is_denial:
            raise _UndecidedError(refusal)
        wait = refusal.decision.retry_after
        self._wait = wait if wait < math.inf else None
        # REST framework asks every throttle, and reports the longest wait. The other headers must agree with it.
        headers = getattr(view, "headers", {})
        if wait > float(headers.get("Retry-After", 0)):
            headers.update(refusal.limit_headers)


# In each of these, REST framework's class chooses the scope and the key, and the one above counts.
class AnonRateThrottle(throttling.AnonRateThrottle, SimpleRateThrottle):
    """Limits anonymous callers by their address, at the rate of the scope "anon"."""


class UserRateThrottle(throttling.UserRateThrottle, SimpleRateThrottle):
    """Limits each user, and anonymous callers by their address, at the rate of the scope "user"."""


class ScopedRateThrottle(throttling.ScopedRateThrottle, SimpleRateThrottle):
    """Limits each user or address at the rate of a view's `throttle_scope`."""


class _UndecidedError(APIException):
    """The 500 or 503 of a request that could not be decided."""

    default_code = "rate_limiter_failed"

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(refusal.detail)
        self.status_code = refusal.status
        # REST framework's exception handler sends this as Retry-After.
        self.wait = next((int(value) for name, value in refusal.headers if name.lower() == "retry-after"), None)


@lru_cache(maxsize=1024)
def _gate(
    application: str, _scope: str, rate: str, has_key: bool, client: Client | None, failure_mode: _FailureMode
) -> Gate[_Caller]:
    """REST framework creates a throttle for each request, but a limit must remember which warnings it has given."""
    options: LimitOptions[_Caller] = {
        "application": application,
        "failure_mode": failure_mode,
        "ip": lambda caller: caller.ip,
        "key": (lambda caller: caller.key) if has_key else None,
    }
    return route_gate(Client, client, rate, options)


def _finish_with(view: Any) -> None:
    """Lets the limits of a request see its response. A view object serves only one request."""
    finalize = view.finalize_response

    def finalize_response(request: Request, *args: Any, **kwargs: Any) -> Any:
        response = finalize(request, *args, **kwargs)
        finish(request, response)
        return response

    view.finalize_response = finalize_response
