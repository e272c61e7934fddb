"""One attempt to send a request, and the failures after which a new connection may help."""

from dataclasses import dataclass

from .._errors import UnavailableError
from .deadline import Deadline
from .response import Response


@dataclass(slots=True)
class Attempt:
    address: str
    """An IP address of the URL's host."""
    connect_by: Deadline
    answer_by: Deadline
    may_reuse: bool = True
    """Whether an idle connection may carry the request."""


class NewConnectionClosedError(UnavailableError):
    """The server closed a new connection before the request was sent."""


class IdleConnectionClosedError(UnavailableError):
    """The server may have been closing an idle connection just as the request was sent on it."""


def connect_failure(error: OSError) -> UnavailableError:
    was_accepted = isinstance(error, ConnectionError) and not isinstance(error, ConnectionRefusedError)
    kind = NewConnectionClosedError if was_accepted else UnavailableError
    reason = str(error) or ("the server closed the connection" if was_accepted else "timed out")
    return kind(f"cannot connect: {reason}", False)


def exchange_failure(error: OSError, *, reused: bool) -> UnavailableError:
    if reused and not isinstance(error, TimeoutError):
        return IdleConnectionClosedError(str(error), True)
    return UnavailableError(str(error), True)


def reject_idle_timeout(response: Response) -> None:
    """Raises for the 408 with which some proxies close an idle connection."""
    status, _ = response
    if status == 408:
        raise IdleConnectionClosedError("unexpected response with status 408", True)
