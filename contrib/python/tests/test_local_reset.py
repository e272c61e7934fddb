"""An application's tests that run without a node."""

import os
import subprocess
import sys
from pathlib import Path

from harness import dead_address

PROJECT = """
import flask
import murmurate
from murmurate.flask import limit

app = flask.Flask("shop")

@app.post("/login")
@limit("2/h, 3/day", failure_mode="local")
def login():
    return ""

def use_up_the_limit():
    assert [app.test_client().post("/login").status_code for _ in range(3)] == [200, 200, 429]

def test_the_function():
    use_up_the_limit()
    murmurate.reset_local_counts()
    use_up_the_limit()

def test_the_fixture_clears_earlier_counts(murmurate_local):
    use_up_the_limit()

def test_the_fixture_leaves_no_counts():
    use_up_the_limit()
"""


def test_a_call_or_a_fixture_clears_the_local_counts(tmp_path: Path) -> None:
    (tmp_path / "test_shop.py").write_text(PROJECT)
    command = [sys.executable, "-B", "-m", "pytest", "--disable-plugin-autoload", "-p", "murmurate.pytest_plugin"]
    with dead_address() as dead:
        environment = os.environ | {"MURMURATE_SERVER": dead}
        result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert "3 passed" in result.stdout, result.stdout + result.stderr
