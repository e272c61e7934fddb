"""What a limit must know of Django Ninja, which this module never imports before the project has.

Ninja has one Django view for each path, which picks an operation by the method. An operation's function returns
data, from which Ninja makes the response afterwards.
"""

# Django has no type hints.
# mypy: disable-error-code="import-untyped"

import inspect
import sys
from collections.abc import Callable
from functools import wraps
from http import HTTPStatus
from types import FrameType
from typing import Any

from asgiref.sync import iscoroutinefunction
from django.http import HttpRequest, HttpResponseBase

from .._calls import log
from .._names import method_list
from .._views import Declared, is_defined_in, limits_in, wrapped_in
from ._http import REFUSAL_KEY, finish, in_thread_if_refunding, take_charge

_View = Callable[..., Any]
# functools.wraps copies this attribute to each decorator above the one that has set it.
_IS_SURROUNDED = "_murmurate_is_surrounded"


def surround(function: _View) -> None:
    """Lets the limits on a function see the response, if that function becomes an operation."""
    is_too_late = _operation_of(function) is not None
    if "ninja.operation" not in sys.modules or is_too_late or hasattr(function, _IS_SURROUNDED):
        return
    from ninja.decorators import decorate_view

    decorate_view(_finishing)(function)
    setattr(function, _IS_SURROUNDED, True)


def _finishing(operation: Callable[..., Any]) -> Callable[..., Any]:
    def finishing(request: HttpRequest, **parameters: Any) -> Any:
        is_outermost = take_charge(request)
        try:
            response = _or_refusal(request, operation(request, **parameters))
        except Exception:
            if REFUSAL_KEY not in request.META:
                raise
            response = request.META[REFUSAL_KEY]
        if is_outermost:
            finish(request, response)
        return response

    async def finishing_async(request: HttpRequest, **parameters: Any) -> Any:
        is_outermost = take_charge(request)
        try:
            response = _or_refusal(request, await operation(request, **parameters))
        except Exception:
            if REFUSAL_KEY not in request.META:
                raise
            response = request.META[REFUSAL_KEY]
        if is_outermost:
            await in_thread_if_refunding(finish, request, response)
        return response

    return wraps(operation)(finishing_async if iscoroutinefunction(operation) else finishing)


def _or_refusal(request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase:
    """Restores a refusal that Ninja has taken for data: it streams it with the status 200, or fails to paginate it."""
    is_mangled = response.streaming or response.status_code == HTTPStatus.INTERNAL_SERVER_ERROR
    return request.META.get(REFUSAL_KEY, response) if is_mangled else response


def check_use(function: _View, caller: FrameType) -> None:
    """Warns of a limit that cannot work on this function. `caller` applies the decorator."""
    if "ninja.operation" in sys.modules and inspect.isasyncgenfunction(function):
        # Ninja sends the status before it runs any code of such a function.
        log.warning(
            "Django Ninja cannot stream from the async generator %r with a limit on it; use decorate_view(limit(...))",
            function.__qualname__,
        )
    if _operation_of(function) is not None and is_defined_in(caller, function):
        log.warning(
            "the limit on %r has no effect, because Django Ninja has already routed that function; "
            "put @limit below @api.get, @api.post or the like",
            function.__qualname__,
        )


def status_for(function: _View, result: Any) -> int | None:
    """Returns the status that Ninja will give the result of a function, or None if that is not an operation's."""
    operation = _operation_of(function)
    if operation is None or inspect.isawaitable(result):
        return None
    status_class = getattr(sys.modules["ninja"], "Status", ())  # since Ninja 1.6
    if isinstance(result, status_class):
        status = result.status_code
    elif isinstance(result, tuple) and len(result) == 2:
        status = result[0]
    else:
        declared = list(operation.response_models)
        status = declared[0] if len(declared) == 1 else HTTPStatus.OK
    return status if isinstance(status, int) else None


def operation_name(view: _View) -> str:
    """Describes the operation that a view decorator wraps. The text is empty for any other view."""
    operation = getattr(inspect.unwrap(view), "__self__", None)
    module = sys.modules.get("ninja.operation")
    if module is None or not isinstance(operation, module.Operation):
        return ""
    return f"{method_list(operation.methods)} {operation.path} {operation.view_func.__qualname__}"


def operation_limits(view: object) -> list[Declared]:
    """Returns the limits of the operations that a Django view serves."""
    module = sys.modules.get("ninja.operation")
    if module is None:
        return []
    return [
        declared
        for path, _ in wrapped_in(view, module.PathView)
        for operation in path.operations
        for part in (operation.run, operation.view_func)
        for declared in limits_in(part, method_list(operation.methods))
    ]


def _operation_of(function: _View) -> Any:
    """Returns the operation as which a function is registered, or None. Ninja has no public way to ask."""
    return getattr(function, "_ninja_operation", None)
