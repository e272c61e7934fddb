"""A response that has the rate limit headers of another service gets the tighter figures, as in Go."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from fastapi import Depends, FastAPI, Response
from fastapi.testclient import TestClient
from forms import FORMS, limited, response_for
from harness import STRICT

import murmurate.fastapi
from murmurate import AsyncClient

CASES = json.loads((Path(__file__).parents[3] / "httpapi/response/testdata/tighter.json").read_text())
each_case = pytest.mark.parametrize("case", CASES, ids=[case["why"] for case in CASES])


def items_in(header: str) -> list[str]:
    """Returns the name and the first parameter of each item."""
    return sorted(re.findall(r'((?:"[^"]*"|[^,; ]+)(?:;[^,;]*)?)[^,]*', header))


def check(headers: Any, case: dict[str, Any]) -> None:
    assert (headers["ratelimit-limit"], headers["ratelimit-remaining"]) == (case["limit"], case["remaining"])
    assert items_in(headers["ratelimit"]) == case["states"]
    assert items_in(headers["ratelimit-policy"]) == case["policies"]


@each_case
@pytest.mark.parametrize("form", FORMS)
def test_each_form(form: str, case: dict[str, Any], node: str, key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def proxy(_: object, __: object) -> Any:
        response = response_for(form, "proxied", case.get("status", 200))
        for name, value in case["upstream"].items():
            response.headers[name] = value
        return response

    monkeypatch.setattr("forms.Site.handle", proxy)
    with limited(form, node, {"limit": "3/h", "name": "api", "key": lambda _: key}) as site:
        check(site.call().headers, case)


@each_case
def test_fastapi(case: dict[str, Any], node: str, key: str) -> None:
    limit = murmurate.fastapi.limit("3/h", name="api", key=lambda _: key, client=AsyncClient(node, **STRICT))
    app = FastAPI(dependencies=[Depends(limit)])
    app.get("/")(lambda: Response(status_code=case.get("status", 200), headers=case["upstream"]))
    check(TestClient(app).get("/").headers, case)
