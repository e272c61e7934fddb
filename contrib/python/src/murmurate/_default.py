"""The client of middleware that was given none."""

from functools import lru_cache

from ._async_client import AsyncClient
from ._calls import log
from ._client import Client
from ._environment import DEFAULT_ADDRESS, SERVER_VARIABLE, read_token, server_variable, unusable
from ._errors import UnavailableError

AnyClient = Client | AsyncClient


def default_client(kind: type[AnyClient]) -> AnyClient:
    """Returns the process's client of this kind. It follows the environment, which `start_node` changes."""
    return _connect(kind is AsyncClient, server_variable() or DEFAULT_ADDRESS)


@lru_cache(maxsize=2)  # one of each kind
def _connect(is_async: bool, addresses: str) -> AnyClient:
    def warn(error: UnavailableError) -> None:
        if client._calls.log_due("failure"):
            log.warning(
                "requests are not limited: start a node with `murmurate serve`, or set %s to the address of one (%s)",
                SERVER_VARIABLE,
                error,
            )

    kind = AsyncClient if is_async else Client
    try:
        client: AnyClient = kind(addresses, token=read_token(), on_error=warn)
    except (OSError, ValueError) as error:
        raise unusable(error) from error
    return client
