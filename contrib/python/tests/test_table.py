"""The table of requests that the Go and Node.js middleware also answer."""

import json
import re
import threading
from pathlib import Path

import pytest
from harness import PATIENCE, begin, dead_address, eventually, finish, start_node

from murmurate import admission_of

TABLE = json.loads((Path(__file__).parents[3] / "httpapi/testdata/middleware.json").read_bytes())


@pytest.fixture(scope="module")
def addresses(site, tmp_path_factory):
    with start_node(tmp_path_factory.mktemp("table"), TABLE["config"]) as node, dead_address() as dead:
        yield node, dead


def matches(want, got):
    return re.fullmatch(r"\d+".join(map(re.escape, want.split("{n}"))), got)


def compare(connection, step):
    got = finish(connection)
    assert got.status == step["status"], got.body
    for name, value in step["headers"].items():
        assert matches(value, got.headers[name])
    assert got.headers.keys() & TABLE["compared_headers"] <= step["headers"].keys()
    assert "body" not in step or matches(step["body"], got.body)
    for name, value in step.get("json", {}).items():
        assert json.loads(got.body)[name] == value


@pytest.mark.parametrize("case", TABLE["cases"], ids=lambda case: case["name"])
def test_table(site, addresses, case):
    entered, released = threading.Semaphore(0), threading.Semaphore(0)

    def from_header(name):
        return lambda request: json.loads(site.header(request, name) or "null")

    def handler(request, body):
        if report := from_header("x-test-report")(request):
            admission_of(request).report(**report)
        if site.header(request, "x-test-hold"):
            entered.release()
            released.acquire(timeout=PATIENCE)
        return b"ok" + body

    node, dead = addresses
    mode = case["options"].get("unreachable")
    options = {
        "client": site.client(dead if mode else node, timeout=PATIENCE, failure_mode=mode or "raise"),
        "policy": case["options"].get("policy"),
        "settle": case["options"].get("settles", False),
        "key": lambda request: site.header(request, "x-test-key"),
        "attributes": from_header("x-test-attributes"),
        "charge": from_header("x-test-estimate"),
    }
    site.use(handler, options)
    held = []
    for step in case["steps"]:
        if step.get("release"):
            released.release(len(held))
            while held:
                compare(*held.pop())
        eventually(lambda: len(site.active) <= len(held))
        connection = begin(site.address, **step["request"])
        if step.get("hold"):
            assert entered.acquire(timeout=PATIENCE)
            held.append((connection, step))
        else:
            compare(connection, step)
