"""start_node."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import flask
import pytest
from harness import eventually, send

from murmurate import MurmurateError, start_node
from murmurate.flask import limit

pytestmark = pytest.mark.usefixtures("daemon")

FORKING_PARENT = """
import os, sys, murmurate
assert not {"django", "fastapi", "flask", "pytest", "starlette"} & sys.modules.keys()
node = murmurate.start_node()
if os.fork() == 0:
    node.close()
    node.reset()
    sys.exit()
assert os.wait()[1] == 0
if os.fork() == 0:
    print(os.environ["MURMURATE_SERVER"], flush=True)
sys.stdin.read()
"""


def is_running(address):
    try:
        send(address.removeprefix("http://"), "/livez")
    except ConnectionError:
        return False
    return True


def test_reset_clears_limits_and_policies(tmp_path):
    config = tmp_path / "limits.json"
    config.write_text(
        json.dumps({"policies": [{"name": "plan", "limits": [{"algorithm": "quota", "rate": "1/year"}]}]})
    )
    app = flask.Flask("shop")
    app.get("/")(limit("1/min")(lambda: ""))
    with start_node(config=config) as node:
        for _ in range(3):
            assert [app.test_client().get("/").status_code for _ in range(2)] == [200, 429]
            assert [node.client.check("plan", "a").allowed for _ in range(2)] == [True, False]
            node.reset()


@pytest.mark.parametrize("order", [list, reversed])
def test_nodes_outlive_their_threads_and_close_in_any_order(monkeypatch, order):
    monkeypatch.setenv("MURMURATE_SERVER", "earlier")
    with ThreadPoolExecutor() as threads:
        first, second = order(list(threads.map(start_node, [None, None])))
    first.close()
    first.close()
    assert not is_running(first.address)
    assert is_running(second.address)
    assert os.environ["MURMURATE_SERVER"] == second.address
    second.close()
    assert os.environ["MURMURATE_SERVER"] == "earlier"


@pytest.mark.parametrize("is_killed", [True, False])
def test_the_node_ends_with_its_parent_only(is_killed):
    command = [sys.executable, "-B", "-Wdefault", "-c", FORKING_PARENT]
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    with subprocess.Popen(command, text=True, **pipes) as parent:
        address = parent.stdout.readline().strip()
        assert address, parent.stderr.read()
        assert is_running(address)
        if is_killed:
            parent.kill()  # its second child lives on
            eventually(lambda: is_running(address), False)
        assert parent.communicate() == ("", "")
    assert not is_running(address)


def test_a_failed_start_gives_the_reason(tmp_path):
    config = tmp_path / "limits.yaml"
    config.write_text("policies: [{name: a, limits: [{rate: 5/fortnight}]}]")
    environment = dict(os.environ)
    with pytest.raises(MurmurateError, match="fortnight"):
        start_node(config)
    assert os.environ == environment
