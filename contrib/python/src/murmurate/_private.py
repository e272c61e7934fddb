"""A private node, for development and tests."""

import atexit
import json
import os
import subprocess
import tempfile
import threading
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from typing import Any, Self

from ._client import Client
from ._daemon import find_daemon
from ._denials import forget_denials
from ._environment import SERVER_VARIABLE, TOKEN_VARIABLE
from ._errors import MurmurateError

# The seconds that a node gets to start, to reset or to stop.
_TIMEOUT = 30.0

# Tells child processes that MURMURATE_SERVER is a private node. The npm package uses the same variable.
_PRIVATE_VARIABLE = "_MURMURATE_PRIVATE_NODE"
_VARIABLES = (SERVER_VARIABLE, TOKEN_VARIABLE, _PRIVATE_VARIABLE)

# Guards the variables below. A fork waits for it, so that the child knows every pipe that it inherits.
_lock = threading.RLock()
# The nodes that this process has started and not closed. Default clients use the last one.
_running: list["PrivateNode"] = []
# The environment variables as they were before the first of those nodes.
_original: dict[str, str | None] = {}


class PrivateNode:
    """A node that `start_node` has started."""

    address: str
    """Its URL."""
    client: Client
    """A client with admin access. It raises if the node does not answer."""

    def __init__(self, process: subprocess.Popen[bytes], address: str) -> None:
        self.address = address
        self.client = Client(address, timeout=_TIMEOUT, failure_mode="raise")
        self._process = process

    def reset(self) -> None:
        """Clears the counters of every limit and policy."""
        try:
            self._request("DELETE", "/v1/counters/inline")
        finally:
            forget_denials()
        for policy in self._request("GET", "/v1/policies")["policies"]:
            self.client.reset(policy["name"], all=True)

    def close(self) -> None:
        """Stops the node, and gives default clients their earlier address. In a forked child it does nothing."""
        with _lock:
            if self not in _running:
                return
            _running.remove(self)
            _update_environment()
            try:
                self.client.close()
            finally:
                _stop(self._process)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _request(self, method: str, path: str) -> Any:
        try:
            with closing(HTTPConnection(self.address.removeprefix("http://"), timeout=_TIMEOUT)) as connection:
                connection.request(method, path)
                response = connection.getresponse()
                answer = json.load(response)
        except (OSError, HTTPException) as error:
            raise MurmurateError(f"the private node does not answer: {error}") from error
        if response.status != 200:
            raise MurmurateError(f"the private node refused {path}: {answer['detail']}")
        return answer


def start_node(config: str | os.PathLike[str] | None = None) -> PrivateNode:
    """Starts a node on a free loopback port, with the policies of the file `config`, and waits until it is ready.

    Middleware without a client, and a client without an address, use the node, also in child processes.
    The node ends with `close`, or when this process ends for any reason. It joins no cluster, so workers that
    each start one count separately.
    """
    if not isinstance(config, str | os.PathLike | None):
        raise TypeError(f"config: expected the path of a configuration file, got a {type(config).__name__}")
    command = [find_daemon(), "serve", "--private"]
    if config is not None:
        command.append(f"--config={os.fspath(config)}")

    with _lock:
        node = _launch(command)
        if not _running:
            _original.update({name: os.environ.get(name) for name in _VARIABLES})
        _running.append(node)
        _update_environment()
    return node


def is_private(urls: frozenset[str]) -> bool:
    """Returns whether these are the URLs of a node that this process or its parent has started for itself."""
    addresses = [os.environ.get(_PRIVATE_VARIABLE), *(node.address for node in _running)]
    return any(urls == {address} for address in addresses)


def _launch(command: list[str]) -> PrivateNode:
    # The log goes to a file, because a pipe that nobody reads would fill up and block the node.
    with tempfile.TemporaryFile() as log:
        try:
            # The node exits when its stdin closes. In a session of its own it does not get Ctrl-C,
            # so it still answers while the application shuts down.
            process = subprocess.Popen(
                command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, start_new_session=True
            )
        except OSError as error:
            raise MurmurateError(f"the private node did not start: {error}") from error
        try:
            address = _first_line(process)
            if address.startswith("http://"):
                return PrivateNode(process, address)
        except BaseException:
            _stop(process)
            raise
        _stop(process)
        log.seek(0)
        message = log.read().decode(errors="replace").strip()

    if not message:
        message = f"{command[0]} printed no address, and ended with status {process.returncode}"
    raise MurmurateError(f"the private node did not start: {message}")


def _first_line(process: subprocess.Popen[bytes]) -> str:
    assert process.stdout
    watchdog = threading.Timer(_TIMEOUT, process.kill)
    watchdog.start()
    try:
        return str(process.stdout.readline(), errors="replace").strip()
    finally:
        watchdog.cancel()
        watchdog.join()


def _stop(process: subprocess.Popen[bytes]) -> None:
    try:
        process.communicate(timeout=_TIMEOUT)  # closes stdin
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def _update_environment() -> None:
    forget_denials()  # a new node may get the port of an earlier one
    wanted = _original
    if _running:
        address = _running[-1].address
        wanted = {TOKEN_VARIABLE: None, SERVER_VARIABLE: address, _PRIVATE_VARIABLE: address}
    for name, value in wanted.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value


@atexit.register
def _close_all() -> None:
    for node in _running.copy():
        node.close()


def _disown_after_fork() -> None:
    """A forked child uses its parent's nodes, but must neither keep them alive nor stop them."""
    global _lock
    _lock = threading.RLock()
    for node in _running:
        for pipe in filter(None, (node._process.stdin, node._process.stdout)):
            pipe.close()
        node._process.poll()  # learns that the node is not its child, and so does not warn that it still runs
    _running.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=lambda: _lock.acquire(), after_in_parent=lambda: _lock.release(), after_in_child=_disown_after_fork
    )
