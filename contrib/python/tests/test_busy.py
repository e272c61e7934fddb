"""An application that is busy with its own work does not take a healthy node for a failed one."""

import asyncio
import os
import signal
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import busy_apps
import pytest
from harness import begin, dead_address, finish, send, start_proxy
from servers import listen

from murmurate import AsyncClient

GUNICORN = "gunicorn --no-control-socket --bind=fd://{} busy_apps:flask_app()"
SERVERS = {
    "uvicorn": "uvicorn --fd={} --factory busy_apps:fastapi_app",
    "threads": GUNICORN + " --threads=24",
    "gevent": GUNICORN + " -k gevent",
}


@pytest.fixture
def app(request, private):
    """Yields the address of an application that has yet to look up its node, where its caller's key is spent."""
    if request.param == "gevent" and not os.environ.get("CI"):
        pytest.importorskip("gevent")
    assert busy_apps.flask_app().test_client().get("/login").status_code == 200
    env = {**os.environ, "MURMURATE_SERVER": private.address.replace("127.0.0.1", "localhost")}
    with listen(unix=False) as listener:
        command = [sys.executable, "-B", "-m", *SERVERS[request.param].format(listener.fileno()).split()]
        options = {"cwd": Path(__file__).parent, "env": env, "pass_fds": [listener.fileno()], "process_group": 0}
        with subprocess.Popen(command, **options) as process:
            try:
                yield f"127.0.0.1:{listener.getsockname()[1]}"
            finally:
                os.killpg(process.pid, signal.SIGKILL)


def logins(app):
    callers = [begin(app, "/login") for _ in range(20)]
    return [finish(caller).status for caller in callers]


@pytest.mark.parametrize("app", ["uvicorn", "gevent"], indirect=True)
def test_limit_holds_while_the_thread_pool_is_full(app):
    assert send(app, "/pool").body == "40"
    assert logins(app).count(429) == 20


@pytest.mark.parametrize("app", SERVERS, indirect=True)
def test_limit_holds_while_a_handler_blocks_the_process(app):
    work = begin(app, "/compute")
    assert send(app, "/absent").status == 404  # the server has started
    began = time.monotonic()
    assert logins(app).count(429) == 20
    assert time.monotonic() - began > 2.2
    assert finish(work).status == 200


@contextmanager
def blocking_every_turn(seconds):
    turns = []

    async def block():
        while True:
            turns.append(time.sleep(seconds))  # noqa: ASYNC251
            await asyncio.sleep(0)

    task = asyncio.create_task(block())
    yield turns
    task.cancel()


def test_calls_wait_for_a_connection_while_the_loop_is_blocked(node, key):
    async def main():
        async with AsyncClient(node, timeout=0.5) as client:
            with blocking_every_turn(0.03) as turns:
                decisions = await asyncio.gather(*(client.check("api", key) for _ in range(1500)))
        assert sum(map(bool, decisions)) == 100
        assert len(turns) * 0.03 > 0.5

    asyncio.run(main())


def test_blocked_loop_notices_a_hung_node():
    async def main(address):
        async with AsyncClient(address, timeout=0.05) as client:
            with blocking_every_turn(0.06) as turns:
                decision = await client.check("api", "k")
        assert decision.error.maybe_applied
        assert len(turns) <= 8 * 2 + 6  # 8 stalls of up to two turns each, and the turns to connect and to return

    with dead_address(hangs=True) as address:
        asyncio.run(main(address))


def test_server_closes_a_new_connection_while_the_loop_is_blocked(node, key):
    async def main(proxy):
        async with AsyncClient(proxy.address) as client:
            with blocking_every_turn(0.15):
                assert (await client.check("api", key)).remaining == 99

    with start_proxy(node, timeout=0.25) as proxy:
        asyncio.run(main(proxy))
    assert (proxy.connections, proxy.calls.total()) == (2, 1)
