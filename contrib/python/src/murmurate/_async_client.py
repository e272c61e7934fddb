"""The asyncio client."""

from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Literal, Self, Unpack, overload

from ._admission import Admission, open_lease
from ._calls import Calls, ClientOptions
from ._decision import Decision
from ._errors import RefusedError
from ._fields import Adjustment, Attributes, Check, Fields, Settlement, milliseconds
from ._nodes import Nodes
from ._tasks import TaskRuntime
from ._usage import UsageQuery, UsageRow


class AsyncClient:
    """An asyncio client of a Murmurate cluster. Event loops, threads and forked processes can share one.

    `addresses` are URLs or HOST:PORT, as a list or separated by commas. Without them, it uses MURMURATE_SERVER
    or else 127.0.0.1:7380, and by default the token in MURMURATE_TOKEN_FILE. Times are in seconds.
    A call that a node refuses raises RefusedError, whatever the failure mode.
    """

    def __init__(self, addresses: str | Sequence[str] | None = None, **options: Unpack[ClientOptions]) -> None:
        self._nodes = Nodes(TaskRuntime, addresses, options)

    @property
    def _calls(self) -> Calls:
        return self._nodes.calls()

    async def check(
        self, policy: str | None = None, key: str | None = None, *, peek: bool = False, **fields: Unpack[Fields]
    ) -> Decision:
        """Decides a call and, unless `peek` is set, charges it. A denial is a result, not an error."""
        return await self._calls.check({"policy": policy, "key": key, "peek": peek, **fields})

    async def batch(self, checks: Iterable[Check]) -> list[Decision | RefusedError]:
        """Decides up to 1,000 checks, each on its own, in one request."""
        return await self._calls.batch(checks)

    async def wait(
        self,
        policy: str | None = None,
        key: str | None = None,
        *,
        timeout: float | None = None,
        **fields: Unpack[Fields],
    ) -> Decision:
        """Waits until a check is admitted. Raises DeniedError as soon as it cannot be within `timeout`."""
        return await self._calls.wait({"policy": policy, "key": key, **fields}, timeout)

    async def settle(self, receipt: str, **charge: Unpack[Settlement]) -> Decision:
        """Charges the real costs of a check that was made with `receipt=True`. It is safe to repeat."""
        return await self._calls.settle({"receipt": receipt, **charge})

    async def peek(self, policy: str, key: str | None = None, *, attributes: Attributes | None = None) -> Decision:
        """Reads a key's usage."""
        return await self._calls.post("/v1/peek", {"policy": policy, "key": key, "attributes": attributes})

    @overload
    async def reset(
        self, policy: str, key: str | None = None, *, attributes: Attributes | None = None, limit: str | None = None
    ) -> Decision: ...

    @overload
    async def reset(self, policy: str, *, all: Literal[True]) -> None: ...

    async def reset(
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
        return await self._calls.reset(call)

    async def usage(self, policy: str, key: str | None = None, **query: Unpack[UsageQuery]) -> AsyncIterator[UsageRow]:
        """Lists the usage of a policy's durable limits, and fetches each page when it is needed.

        It raises if a page cannot be read, and after the last row if periods have been dropped. So a loop that
        ends has seen every row. Needs admin access.
        """
        cursor = None
        while True:
            page = await self._calls.usage_page(policy, key, query, cursor)
            for row in page.rows:
                yield row
            cursor = page.next_cursor
            if not cursor:
                page.check_complete()
                return

    async def adjust(self, policy: str, key: str | None = None, **fields: Unpack[Adjustment]) -> Decision:
        """Adds to a key's usage, or subtracts from it, which needs admin access.

        The client's own attempts apply once. To repeat the call yourself, give it an `id`.
        """
        return await self._calls.adjust({"policy": policy, "key": key, **fields})

    async def erase(self, policy: str, key: str | None = None, *, attributes: Attributes | None = None) -> bool:
        """Deletes a key's counters, stored text and history, and returns whether it had any. Needs admin access."""
        return await self._calls.erase({"policy": policy, "key": key, "attributes": attributes})

    async def pause(
        self, policy: str, key: str | None = None, *, seconds: float, attributes: Attributes | None = None
    ) -> Decision:
        """Denies every call for a key during `seconds`, at most an hour. It can only lengthen a wait."""
        call = {"policy": policy, "key": key, "attributes": attributes, "for_ms": milliseconds("seconds", seconds)}
        return await self._calls.post("/v1/pause", call)

    async def acquire(
        self, policy: str | None = None, key: str | None = None, *, ttl: float | None = None, **fields: Unpack[Fields]
    ) -> Decision:
        """Takes a slot of a concurrency limit. The decision has a `lease` if a slot was taken."""
        return await self._calls.acquire({"policy": policy, "key": key, "ttl_ms": milliseconds("ttl", ttl), **fields})

    async def renew(self, lease: str, *, ttl: float | None = None) -> Decision:
        """Extends a lease. Raises RefusedError with status 410 if the lease has ended."""
        return await self._calls.post("/v1/renew", {"lease": lease, "ttl_ms": milliseconds("ttl", ttl)})

    async def release(self, lease: str) -> bool:
        """Frees a lease's slots. False means that the node has yet to reach their owner, and keeps trying."""
        return await self._calls.release(lease)

    @asynccontextmanager
    async def lease(
        self, policy: str | None = None, key: str | None = None, *, ttl: float | None = None, **fields: Unpack[Fields]
    ) -> AsyncIterator[Admission]:
        """Holds and renews a slot while the block runs, and then settles what it reported. Raises DeniedError."""
        call = {"policy": policy, "key": key, "ttl_ms": milliseconds("ttl", ttl), **fields}
        admission = await open_lease(self._calls, call)
        aborted = True
        try:
            yield admission
            aborted = False
        finally:
            await admission._end(aborted=aborted)

    async def close(self) -> None:
        """Waits for pending settlements and closes this loop's connections. A later call opens new ones."""
        await self._nodes.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
