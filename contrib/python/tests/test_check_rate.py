"""Checks whose limit is a rate, and rates that are separated by commas."""

import json
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import flask
import pytest
from harness import STRICT, dead_address, start_proxy

from murmurate import Client, RefusedError, WSGIMiddleware


def refusal_of_release_0_6(body: bytes) -> SimpleNamespace | None:
    def problem(field: str) -> dict[str, object]:
        return {"title": "Bad Request", "status": 400, "field": field, "detail": f"{field}: is refused"}

    def refused_field(call: dict[str, Any]) -> str | None:
        limit = call.get("limit")
        if isinstance(limit, str):
            return "limit"
        if limit and "algorithm" not in limit:
            return "limit.algorithm"
        return "rate" if "," in call.get("rate", "") else None

    call = json.loads(body)
    if field := refused_field(call):
        return SimpleNamespace(status=400, body=json.dumps(problem(field)))
    fields = [refused_field(check) for check in call.get("checks", [])]
    if any(fields):
        results = [{"error": problem(f"checks[{i}].{field}")} for i, field in enumerate(fields)]
        return SimpleNamespace(status=200, body=json.dumps({"results": results}))
    return None


@pytest.fixture
def old_node(node: str) -> Iterator[str]:
    with start_proxy(node) as proxy:
        proxy.refuse = refusal_of_release_0_6
        yield proxy.address


@pytest.fixture(params=["node", "old_node"])
def address(request: pytest.FixtureRequest) -> str:
    return request.getfixturevalue(request.param)


def admitted(client: Client, **check: Any) -> int:
    """Sends four checks alone, and six in a batch."""
    decisions = [client.check(**check) for _ in range(4)] + client.batch([check] * 6)
    return sum(decision.allowed for decision in decisions)


def test_a_check_takes_a_rate(connect: Any, address: str, key: str) -> None:
    client = connect(address)
    assert admitted(client, key=key, limit="2/h") == 2
    assert admitted(client, key=key, limit="200 per day, 7 per hour") == 5
    assert admitted(client, key=key, limit="3/90 m") == 3
    assert admitted(client, key=key, limit={"rate": "1/h", "burst": 5}) == 5
    assert admitted(client, key=key, limit={"rate": "6/month"}, cost=2) == 3


@pytest.mark.parametrize(
    ("name", "rate"), [("login", "6/h"), ("password reset", "6/h"), ("POST /mail", "9 per day, 6 per hour")]
)
def test_a_check_shares_the_counter_of_middleware(address: str, key: str, name: str, rate: str) -> None:
    app = flask.Flask("shop")
    app.get("/")(lambda: "")
    with Client(address, **STRICT) as client:
        app.wsgi_app = WSGIMiddleware(app.wsgi_app, client=client, limit=rate, name=name, key=lambda _: key)
        assert app.test_client().get("/").status_code == 200
        assert admitted(client, key=key, limit={"name": name, "rate": rate}) == 5


def test_several_rates_can_be_settled(connect: Any, address: str, key: str) -> None:
    client = connect(address)
    decision = client.check(key=key, limit="5/h, 9/day", cost=4, receipt=True)
    client.settle(decision.receipt, cost=1)
    assert admitted(client, key=key, limit="5/h, 9/day") == 4


def test_wait_takes_a_rate(connect: Any, address: str, key: str) -> None:
    assert connect(address).wait(key=key, limit="5/h").remaining == 4


def test_an_old_node_never_charges_a_peek(connect: Any, old_node: str, key: str) -> None:
    with pytest.raises(RefusedError, match=r"too old .* upgrade it"):
        connect(old_node).check(key=key, limit="5/h, 9/day", peek=True)


def test_without_a_node_the_failure_mode_decides_and_a_malformed_rate_is_an_error(connect: Any) -> None:
    with dead_address() as dead:
        client = connect(dead, failure_mode="allow")
        assert client.check(key="k", limit="5/min, 9/day").source == "fail_open"
        with pytest.raises(ValueError, match="ambiguous"):
            client.check(key="k", limit="1,000/day")
