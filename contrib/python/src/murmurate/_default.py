"""The client of middleware that was given none."""

import os
from functools import lru_cache
from pathlib import Path

from ._async_client import AsyncClient
from ._calls import DEFAULT_ADDRESS, log
from ._client import Client
from ._errors import MurmurateError, UnavailableError

SERVER_VARIABLE = "MURMURATE_SERVER"
TOKEN_VARIABLE = "MURMURATE_TOKEN_FILE"

AnyClient = Client | AsyncClient


def default_client(kind: type[AnyClient]) -> AnyClient:
    """Returns the process's client of this kind. It follows the environment, which `start_node` changes."""
    return _connect(kind is AsyncClient, os.environ.get(SERVER_VARIABLE) or DEFAULT_ADDRESS)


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
        client: AnyClient = kind(addresses, token=_read_token(), on_error=warn)
    except (OSError, ValueError) as error:
        raise MurmurateError(f"cannot use {SERVER_VARIABLE} and {TOKEN_VARIABLE}: {error}") from error
    return client


def _read_token() -> str | None:
    file = os.environ.get(TOKEN_VARIABLE)
    return Path(file).read_text(encoding="utf-8-sig") if file else None
