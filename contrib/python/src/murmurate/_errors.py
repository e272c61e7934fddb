"""The errors of calls. They can be pickled, so that a worker process can return them."""

from datetime import datetime

from ._decision import Decision


class MurmurateError(Exception):
    """The base class of the errors that calls raise."""

    def __str__(self) -> str:
        return str(self.args[0])


class RefusedError(MurmurateError):
    """A node refused the call, for example for an unknown policy or a wrong token. Nothing was charged."""

    def __init__(self, detail: str, status: int, field: str | None) -> None:
        super().__init__(detail, status, field)
        self.status = status
        self.field = field


class UnavailableError(MurmurateError):
    """No node gave a usable answer in time. If `maybe_applied`, repeating a check may charge it twice."""

    def __init__(self, message: str, maybe_applied: bool) -> None:
        super().__init__(message, maybe_applied)
        self.maybe_applied = maybe_applied


class DeniedError(MurmurateError):
    """`wait` or `lease` was not admitted."""

    def __init__(self, message: str, decision: Decision) -> None:
        super().__init__(message, decision)
        self.decision = decision


class IncompleteUsageError(MurmurateError):
    """A list of usage has yielded its last row, but lacks periods of a soft or money limit that are no longer kept.

    `complete_since` is the earliest `ended_since` whose list is complete.
    """

    def __init__(self, message: str, complete_since: datetime) -> None:
        super().__init__(message, complete_since)
        self.complete_since = complete_since
