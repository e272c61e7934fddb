"""A request with neither a key nor an address shares its counter with all others, and the log says so."""

from collections.abc import Iterator
from pathlib import Path

import flask
import pytest
from fastapi import Depends, FastAPI
from forms import FORMS, limited, user
from harness import STRICT, dead_address, start_node
from pytest import LogCaptureFixture
from servers import on_uvicorn, on_werkzeug, statuses
from werkzeug.test import Client as Caller

import murmurate.fastapi
from murmurate import AsyncClient, Client, WSGIMiddleware

WARNING = "neither a key nor an address"


@pytest.fixture(params=["node", "local"])
def address(request: pytest.FixtureRequest, node: str) -> Iterator[str]:
    with dead_address() as dead:
        yield node if request.param == "node" else dead


@pytest.mark.parametrize("form", FORMS)
def test_each_limit_warns_once(form: str, address: str, key: str, caplog: LogCaptureFixture) -> None:
    options = {"limit": "9/h", "failure_mode": "local", "key": user, "ip": lambda _: None}
    with limited(form, address, {**options, "name": f"{key}1"}, {**options, "name": f"{key}2"}) as site:
        site.call()
        site.call(peer="unknown", user="ann")
        assert WARNING not in caplog.text
        site.call(peer="unknown")
        site.call(peer="unknown")
    assert caplog.text.count(WARNING) == 2
    assert "X-Forwarded-For" in caplog.text


@pytest.mark.parametrize("headers", [{}, {"X-Real-Ip": "203.0.113.1"}, {"X-Forwarded-For": "unknown"}])
def test_a_proxy_on_a_unix_socket_names_no_caller(
    address: str, key: str, headers: dict[str, str], caplog: LogCaptureFixture
) -> None:
    limit = murmurate.fastapi.limit("1/h", name=key, failure_mode="local", client=AsyncClient(address, **STRICT))
    app = FastAPI(dependencies=[Depends(limit)])
    app.get("/")(lambda: "")
    with on_uvicorn(app, unix=True) as server:
        assert statuses(server, "GET /", "GET /", **headers) == [200, 429]
    assert caplog.text.count(WARNING) == 1


@pytest.mark.parametrize("header", ["X-Forwarded-For", "CF-Connecting-IP"])
def test_an_address_that_the_node_finds(header: str, tmp_path: Path, caplog: LogCaptureFixture) -> None:
    config = {"http": {"trusted_proxies": ["127.0.0.1"], "client_ip_header": header}}
    with start_node(tmp_path, config) as node, Client(node, **STRICT) as client:
        app = WSGIMiddleware(flask.Response(), client=client, limit="1/h")
        with on_werkzeug(app, unix=True) as server:
            for caller in ("203.0.113.1", "203.0.113.2"):
                assert statuses(server, "GET /", "GET /", **{header: caller}) == [200, 429]
    assert WARNING not in caplog.text


def test_policies(private: object, caplog: LogCaptureFixture) -> None:
    Caller(WSGIMiddleware(flask.Response())).get("/")  # it sets no REMOTE_ADDR
    assert "in each policy that counts by address" in caplog.text
