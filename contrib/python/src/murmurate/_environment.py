"""Where the nodes are for a client or middleware that was given no address."""

import os
from pathlib import Path

from ._errors import MurmurateError

SERVER_VARIABLE = "MURMURATE_SERVER"
TOKEN_VARIABLE = "MURMURATE_TOKEN_FILE"
DEFAULT_ADDRESS = "127.0.0.1:7380"


def server_variable() -> str:
    return os.environ.get(SERVER_VARIABLE, "")


def read_token() -> str | None:
    file = os.environ.get(TOKEN_VARIABLE)
    return Path(file).read_text(encoding="utf-8-sig") if file else None


def unusable(cause: Exception) -> MurmurateError:
    """Returns the error for a value of the variables that no client can be made from."""
    return MurmurateError(f"cannot use {SERVER_VARIABLE} and {TOKEN_VARIABLE}: {cause}")
