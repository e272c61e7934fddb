"""Clients and middleware for Murmurate, the distributed rate limiter."""

from ._admission import Admission, admission_of
from ._asgi import ASGIMiddleware
from ._async_client import AsyncClient
from ._client import Client
from ._decision import Decision, LimitResult, Money
from ._errors import DeniedError, IncompleteUsageError, MurmurateError, RefusedError, UnavailableError
from ._failures import ResponseHead
from ._fields import Charge, Check
from ._local import reset_local_counts
from ._private import PrivateNode, start_node
from ._usage import UsageMoney, UsageRow
from ._wsgi import WSGIMiddleware

__all__ = [
    "ASGIMiddleware",
    "Admission",
    "AsyncClient",
    "Charge",
    "Check",
    "Client",
    "Decision",
    "DeniedError",
    "IncompleteUsageError",
    "LimitResult",
    "Money",
    "MurmurateError",
    "PrivateNode",
    "RefusedError",
    "ResponseHead",
    "UnavailableError",
    "UsageMoney",
    "UsageRow",
    "WSGIMiddleware",
    "admission_of",
    "reset_local_counts",
    "start_node",
]
