"""What callers get when the address is wrong, or a node is too full for the middleware's call."""

import json
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest
from harness import PATIENCE, eventually, send

from murmurate import RefusedError

NO_MEMORY = "the node has no memory left for requests: retry; nothing was charged"


def problem(status: int, detail: str) -> SimpleNamespace:
    body = {"title": "Refused", "status": status, "detail": detail}
    return SimpleNamespace(status=status, body=json.dumps(body))


def test_address_that_ends_in_v1(site: Any, connect: Any, node: str, caplog: pytest.LogCaptureFixture) -> None:
    address = f"http://{node}/v1"
    advice = "does not exist; remove /v1 from the server's address"
    with pytest.raises(RefusedError, match=f"{address}/v1/check {advice}"):
        connect(f"{address}/").check("api", "k")

    site.use(lambda *_: b"ok", {"client": site.client(address, timeout=PATIENCE, failure_mode="allow")})
    assert send(site.address).status == 200
    assert f"{address}/v1/admit {advice}" in caplog.text


@pytest.fixture
def login(site: Any, proxy: SimpleNamespace, key: str) -> Callable[[int], int]:
    """Sends a padded body through middleware that fails open, and returns the status."""
    client = site.client(proxy.address, timeout=PATIENCE, failure_mode="allow")
    site.use(lambda *_: b"ok", {"client": client, "policy": "login", "settle": True})
    return lambda size: send(site.address, method="POST", body=json.dumps({"user": key, "padding": "x" * size})).status


@pytest.mark.parametrize(
    ("answer", "status"),
    [
        (problem(503, NO_MEMORY), 503),
        (SimpleNamespace(status=413, body="<html>"), 413),
        (problem(503, "the node failed to start; nothing was charged"), 200),
    ],
)
def test_refusal_for_size_does_not_fail_open(
    login: Callable[[int], int], proxy: SimpleNamespace, answer: SimpleNamespace, status: int
) -> None:
    proxy.refuse = lambda body: answer if b"padding" in body else None
    assert login(10_000) == status


@pytest.mark.parametrize(("size", "status", "charges"), [(10_000, 503, 0), (10, 200, 1)])
def test_dropped_body_fails_open_only_if_small(
    login: Callable[[int], int],
    proxy: SimpleNamespace,
    usage: Callable[[str], list[int]],
    size: int,
    status: int,
    charges: int,
) -> None:
    def drop_first_body(body: bytes) -> None:
        if b"padding" in body and body not in proxy.bodies:
            proxy.lose["/v1/admit"] = 2  # also its repeat on a new connection

    proxy.refuse = drop_first_body
    assert login(size) == status
    eventually(lambda: usage("login"), [charges])


def test_overload_is_no_outage(login: Callable[[int], int], proxy: SimpleNamespace) -> None:
    refusal = {"allowed": False, "status": 503, "headers": [["Retry-After", "1"]], "body": "", "delay_ms": 0}
    proxy.refuse = lambda _: SimpleNamespace(status=200, body=json.dumps(refusal))
    assert login(10) == 503
    assert proxy.calls == {"/v1/admit": 1}
    assert int(proxy.headers["X-Murmurate-Timeout-Ms"]) == PATIENCE * 1000 / 2


def test_overload_denies_a_check_despite_unknown_fields(connect: Any, proxy: SimpleNamespace, key: str) -> None:
    client = connect(proxy.address, failure_mode="allow", retry_checks=True)
    queue_is_full = {**client.check("api", key).raw, "allowed": False, "source": "fail_closed"}
    memory_is_full = json.loads(problem(503, NO_MEMORY).body)
    for body in (queue_is_full, memory_is_full):
        answer = SimpleNamespace(status=503, body=json.dumps({**body, "cause": "overloaded", "unknown": [1]}))
        proxy.refuse = lambda _, answer=answer: answer
        decision = client.check("api", key)
        assert (decision.allowed, decision.source) == (False, "fail_closed")
    assert proxy.calls["/v1/check"] == 3
