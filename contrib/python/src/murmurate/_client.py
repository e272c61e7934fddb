"""The blocking client."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Literal, Self, Unpack, overload

from ._admission import Admission, open_lease
from ._calls import Calls, ClientOptions
from ._decision import Decision
from ._errors import RefusedError
from ._fields import Adjustment, Attributes, Check, Fields, Settlement, milliseconds
from ._nodes import Nodes
from ._threads import ThreadRuntime, run
from ._usage import UsageQuery, UsageRow


class Client:
    """A blocking client of a Murmurate cluster. Threads and forked processes can share one.

    `addresses` are URLs or HOST:PORT, as a list or separated by commas. Without them, it uses MURMURATE_SERVER
    or else 127.0.0.1:7380, and by default the token in MURMURATE_TOKEN_FILE. Times are in seconds.
    A call that a node refuses raises RefusedError, whatever the failure mode.
    """

    def __init__(self, addresses: str | Sequence[str] | None = None, **options: Unpack[ClientOptions]) -> None:
        self._nodes = Nodes(ThreadRuntime, addresses, options)

    @property
    def _calls(self) -> Calls:
        return self._nodes.calls()

    def check(
        self, policy: str | None = None, key: str | None = None, *, peek: bool = False, **fields: Unpack[Fields]
    ) -> Decision:
        """Decides a call and, unless `peek` is set, charges it. A denial is a result, not an error."""
        return run(self._calls.check({"policy": policy, "key": key, "peek": peek, **fields}))

    def batch(self, checks: Iterable[Check]) -> list[Decision | RefusedError]:
        """Decides up to 1,000 checks, each on its own, in one request."""
        return run(self._calls.batch(checks))

    def wait(
        self,
        policy: str | None = None,
        key: str | None = None,
        *,
        timeout: float | None = None,
        **fields: Unpack[Fields],
    ) -> Decision:
        """Waits until a check is admitted. Raises DeniedError as soon as it cannot be within `timeout`."""
        return run(self._calls.wait({"policy": policy, "key": key, **fields}, timeout))

    def settle(self, receipt: str, **charge: Unpack[Settlement]) -> Decision:
        """Charges the real costs of a check that was made with `receipt=True`. It is safe to repeat."""
        return run(self._calls.settle({"receipt": receipt, **charge}))

    def peek(self, policy: str, key: str | None = None, *, attributes: Attributes | None = None) -> Decision:
        """Reads a key's usage."""
        return run(self._calls.post("/v1/peek", {"policy": policy, "key": key, "attributes": attributes}))

    @overload
    def reset(
        self, policy: str, key: str | None = None, *, attributes: Attributes | None = None, limit: str | None = None
    ) -> Decision: ...

    @overload
    def reset(self, policy: str, *, all: Literal[True]) -> None: ...

    def reset(
        self,
        policy: str,
        key: str | None = None,
        *,
        attributes: Attributes | None = None,
        limit: str | None = None,
        all: bool = False,
    ) -> Decision | None:
        """Clears a key's counters and returns them, or with `all` clears the whole policy. Needs admin access.

        A key's durable or billed usage stays, unless `limit` names its limit. The result's `raw` lists such
        limits under "kept", and the amounts that were deleted under "cleared".
        """
        call = {"policy": policy, "key": key, "attributes": attributes, "limit": limit, "all": all}
        return run(self._calls.reset(call))

    def usage(self, policy: str, key: str | None = None, **query: Unpack[UsageQuery]) -> Iterator[UsageRow]:
        """Lists the usage of a policy's durable limits, and fetches each page when it is needed.

        It raises if a page cannot be read, and after the last row if periods have been dropped. So a loop that
        ends has seen every row. Needs admin access.
        """
        cursor = None
        while True:
            page = run(self._calls.usage_page(policy, key, query, cursor))
            yield from page.rows
            cursor = page.next_cursor
            if not cursor:
                page.check_complete()
                return

    def adjust(self, policy: str, key: str | None = None, **fields: Unpack[Adjustment]) -> Decision:
        """Adds to a key's usage, or subtracts from it, which needs admin access.

        The client's own attempts apply once. To repeat the call yourself, give it an `id`.
        """
        return run(self._calls.adjust({"policy": policy, "key": key, **fields}))

    def erase(self, policy: str, key: str | None = None, *, attributes: Attributes | None = None) -> bool:
        """Deletes a key's counters, stored text and history, and returns whether it had any. Needs admin access."""
        return run(self._calls.erase({"policy": policy, "key": key, "attributes": attributes}))

    def pause(
        self, policy: str, key: str | None = None, *, seconds: float, attributes: Attributes | None = None
    ) -> Decision:
        """Denies every call for a key during `seconds`, at most an hour. It can only lengthen a wait."""
        call = {"policy": policy, "key": key, "attributes": attributes, "for_ms": milliseconds("seconds", seconds)}
        return run(self._calls.post("/v1/pause", call))

    def acquire(
        self, policy: str | None = None, key: str | None = None, *, ttl: float | None = None, **fields: Unpack[Fields]
    ) -> Decision:
        """Takes a slot of a concurrency limit. The decision has a `lease` if a slot was taken."""
        return run(self._calls.acquire({"policy": policy, "key": key, "ttl_ms": milliseconds("ttl", ttl), **fields}))

    def renew(self, lease: str, *, ttl: float | None = None) -> Decision:
        """Extends a lease. Raises RefusedError with status 410 if the lease has ended."""
        return run(self._calls.post("/v1/renew", {"lease": lease, "ttl_ms": milliseconds("ttl", ttl)}))

    def release(self, lease: str) -> bool:
        """Frees a lease's slots. False means that the node has yet to reach their owner, and keeps trying."""
        return run(self._calls.release(lease))

    @contextmanager
    def lease(
        self, policy: str | None = None, key: str | None = None, *, ttl: float | None = None, **fields: Unpack[Fields]
    ) -> Iterator[Admission]:
        """Holds and renews a slot while the block runs, and then settles what it reported. Raises DeniedError."""
        call = {"policy": policy, "key": key, "ttl_ms": milliseconds("ttl", ttl), **fields}
        admission = run(open_lease(self._calls, call))
        aborted = True
        try:
            yield admission
            aborted = False
        finally:
            run(admission._end(aborted=aborted))

    def close(self) -> None:
        """Waits for pending settlements and closes the connections. A later call opens new ones."""
        run(self._nodes.close())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
