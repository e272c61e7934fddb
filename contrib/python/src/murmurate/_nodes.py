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
        server = server_variable()
        # The value of the variable, and the calls that were made for it. Making them now reports a mistake at once.
        self._current = (server, self._connect(server))

    def calls(self) -> Calls:
        known, calls = self._current
        if self._addresses is not None:
            return calls
        # A module often creates its client before a .env file or start_node sets the variable.
        server = server_variable()
        if server != known:
            calls = self._connect(server)
            self._current = (server, calls)
        return calls

    async def close(self) -> None:
        _, calls = self._current
        await calls.close()

    def _connect(self, server: str) -> Calls:
        # The environment's token is for the environment's nodes, so other addresses must never get it.
        if self._addresses is not None:
            return Calls(self._runtime, self._addresses, self._options)
        options = self._options.copy()
        try:
            if options.get("token") is None:
                options["token"] = read_token()
            return Calls(self._runtime, server or DEFAULT_ADDRESS, options)
        except (OSError, ValueError) as error:
            raise unusable(error) from error
