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


def surround(function: _View, caller: FrameType) -> Any:
    """Lets the limit on a function see the response, if that function becomes an operation.

    If the function is one already, that comes too late, and the result is the operation for `status_for`.
    `caller` applies the limit.
    """
    if "ninja.operation" not in sys.modules:
        return None
    try:
        from ninja.decorators import decorate_view
    except ImportError:  # before Ninja 1.0
        return None

    views: list[_View] = []

    def decorate(view: _View) -> _View:
        views.append(view)
        return _finishing(view)

    # decorate_view calls its decorator at once for a routed function, and otherwise when it is routed.
    decorate_view(decorate)(function)
    if not views:
        return None
    # add_decorator gives us routed functions too, but Ninja does call what we return for those.
    if is_defined_in(caller, function):
        log.warning(
            "the limit on %r has no effect, because Django Ninja has already routed that function; "
            "put @limit below @api.get, @api.post or the like",
            function.__qualname__,
        )
    return _operation_of(views[0])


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


def check_use(function: _View) -> None:
    """Warns of a limit that cannot work on this function."""
    if "ninja.operation" in sys.modules and inspect.isasyncgenfunction(function):
        # Ninja sends the status before it runs any code of such a function.
        log.warning(
            "Django Ninja cannot stream from the async generator %r with a limit on it; use decorate_view(limit(...))",
            function.__qualname__,
        )


def status_for(operation: Any, result: Any) -> int | None:
    """Returns the status that Ninja will give the result of an operation's function, or None if that is unknown."""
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
    operation = _operation_of(view)
    if operation is None:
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


def _operation_of(view: _View) -> Any:
    """Returns the operation that a view decorator wraps, or None for any other view."""
    operation = getattr(inspect.unwrap(view), "__self__", None)
    module = sys.modules.get("ninja.operation")
    return operation if module is not None and isinstance(operation, module.Operation) else None
