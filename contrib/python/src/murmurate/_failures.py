"""Counts only failures.

Every request is charged before its handler runs, and a success is refunded. If failures were charged afterwards,
any number of parallel guesses would pass before the first was counted.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any
from wsgiref.headers import Headers

from ._admission import deliver
from ._calls import Calls, log
from ._local import LocalCheck
from ._options import call_option


@dataclass(frozen=True, slots=True)
class ResponseHead:
    """What the function in `only_failures` gets in FastAPI, and in ASGI and WSGI middleware."""

    status_code: int
    headers: Headers
    """Names match in any letter case."""


@dataclass(slots=True)
class Refund:
    """What a request gets back if it succeeds."""

    is_failure: Callable[[Any], Any] | bool
    calls: Calls
    receipt: str | None
    local: LocalCheck | None

    async def is_due(self, response: Any) -> bool:
        status: int = response.status_code
        if status == HTTPStatus.INTERNAL_SERVER_ERROR:  # frameworks catch what a handler raises
            return False
        if not callable(self.is_failure):
            return status < HTTPStatus.BAD_REQUEST
        has_failed = await call_option(self.is_failure, response)
        if has_failed is None:  # a missing return must not disable the limit
            if self.calls.log_due("only_failures"):
                log.error("only_failures returned None, so the request counts as a failure; return True or False")
            return False
        return not has_failed

    async def pay(self) -> None:
        if self.local:
            self.local.refund()
        if self.receipt:
            runtime = self.calls.runtime
            settle = partial(self.calls.settle, {"receipt": self.receipt, "cost": 0})
            await runtime.shield(deliver(self.calls, "a refund", settle))
