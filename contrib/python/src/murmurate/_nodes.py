"""The nodes of a client: those that it was given, or else those of MURMURATE_SERVER."""

from collections.abc import Callable, Sequence

from ._calls import Calls, ClientOptions, check_options
from ._environment import DEFAULT_ADDRESS, read_token, server_variable, unusable
from ._http.request import Requests
from ._runtime import Runtime


class Nodes:
    def __init__(
        self, runtime: Callable[[Requests], Runtime], addresses: str | Sequence[str] | None, options: ClientOptions
    ) -> None:
        check_options(options)
        self._runtime = runtime
        self._addresses = addresses
        self._options = options
        # A module often creates its client before a .env file or start_node sets the variable.
        # Each call of such a client reads it again.
        self._follows_variable = addresses is None and not server_variable()
        # By the value of the variable, or under "" if that is not followed. Earlier ones may have pending settlements.
        self._calls: dict[str, Calls] = {}
        self.calls()  # reports a mistake at once

    def calls(self) -> Calls:
        server = server_variable() if self._follows_variable else ""
        return self._calls.get(server) or self._calls.setdefault(server, self._connect())

    async def close(self) -> None:
        for calls in list(self._calls.values()):
            await calls.transport.close()

    def _connect(self) -> Calls:
        # The environment's token is for the environment's nodes, so other addresses must never get it.
        if self._addresses is not None:
            return Calls(self._runtime, self._addresses, self._options)
        options = self._options.copy()
        try:
            if options.get("token") is None:
                options["token"] = read_token()
            return Calls(self._runtime, server_variable() or DEFAULT_ADDRESS, options)
        except (OSError, ValueError) as error:
            raise unusable(error) from error
