"""What all forms of a limit share: rates, options and the default client. Also the middleware's limit option."""

import json
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import fastapi
import flask
import pytest
from harness import dead_address, send, start_node
from servers import on_uvicorn, statuses

import murmurate.django
import murmurate.fastapi
import murmurate.flask
from murmurate import ASGIMiddleware, MurmurateError, WSGIMiddleware

RATES = json.loads((Path(__file__).parents[3] / "policy/routelimit/testdata/rates.json").read_text())
LIMITS = [murmurate.fastapi.limit, murmurate.flask.limit, murmurate.django.limit]


def middleware(kind, rate, **options):
    return kind(None, limit=rate, **options)


def flask_caller(application="shop", **options):
    app = flask.Flask(application)
    app.get("/<page>")(lambda page: page)
    app.wsgi_app = WSGIMiddleware(app.wsgi_app, **options)
    return app.test_client()


@pytest.mark.parametrize("make", [*LIMITS, partial(middleware, ASGIMiddleware), partial(middleware, WSGIMiddleware)])
def test_mistakes_fail_without_a_node(make):
    for rate in RATES["valid"]:
        make(rate)
    for rate in RATES["invalid"]:
        with pytest.raises(ValueError, match="invalid rate"):
            make(rate)
    with pytest.raises(ValueError, match="keep one of them"):
        make("5/min;9/60s")
    with pytest.raises(ValueError, match="name: expected 1 to"):
        make("5/min", name="")
    with pytest.raises(TypeError, match="key: expected a function"):
        make("5/min", key="ip")
    with pytest.raises(TypeError, match="policy"):
        make("5/min", policy="api")


@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize("rate", [None, 5, lambda: "a view"])
def test_a_limit_needs_a_rate(limit, rate):
    with pytest.raises(TypeError, match="expected a rate"):
        limit(rate)


def test_a_node_accepts_every_rate_that_passes(node):
    counts = ["5", "05", "1_0", "1.5k", "1.000k", "1 K", "1.0", "5 req", "5r", "1kr", "1.5M", "1m", "2 g"]
    periods = ["m", "1M", "ms", "1ms", "0.5s", "01h", "1h 30m", "1 month", "01mo", "1mo1d", "366d", "2 daily", "HOUR"]
    rates = [f"{count}{period}" for count in counts for period in ("/s", " PER s", "rps", "r/m", " rpm")]
    rates += [f"5/{period}" for period in periods]
    rates += RATES["valid"]
    accepted = 0
    for rate in rates:
        try:
            murmurate.flask.limit(rate)
        except ValueError:
            continue
        accepted += 1
        body = {"rate": rate, "name": "rates", "request": {"method": "GET", "path": "/", "ip": "192.0.2.1"}}
        answer = send(node, "/v1/admit", "POST", body=json.dumps(body))
        assert answer.status == 200, (rate, answer.body)
    assert accepted > len(rates) / 2


def test_a_wsgi_application_has_one_counter(private):
    assert flask_caller(limit="1/min").get("/a").status_code == 200
    assert flask_caller(limit="1/min").get("/b", base_url="http://localhost/prefix").status_code == 429
    assert flask_caller(limit="3/min").get("/a").headers["RateLimit-Remaining"] == "1"
    assert flask_caller("blog", limit="1/min").get("/a").status_code == 200

    assert flask_caller("shop", limit="1/min", name="both").get("/a").status_code == 200
    assert flask_caller("blog", limit="1/min", name="both").get("/a").status_code == 429


def test_adding_a_rate_with_a_longer_period_keeps_the_counter(private: object) -> None:
    callers = [flask_caller(limit=rates) for rates in ("2/h", "9/day;2/h", "2/h;9/day")]
    assert [caller.get("/a").status_code for caller in callers] == [200, 200, 429]


def test_each_asgi_mount_has_one_counter(private):
    app = fastapi.FastAPI()
    app.add_middleware(ASGIMiddleware, limit="4/min")
    for prefix in ("/a/{tenant}", "/b", "/c"):
        inner = fastapi.FastAPI()
        inner.get("/{page}")(lambda: "")
        inner.add_middleware(ASGIMiddleware, limit="1/min")
        app.mount(prefix, inner)
    with on_uvicorn(app) as server:
        assert statuses(server, "GET /a/x/1", "GET /a/y/2", "GET /b/1", "GET /b/2") == [200, 429, 200, 429]
        assert statuses(server, "GET /c/1") == [429]


def test_the_default_client_reads_the_environment(tmp_path, monkeypatch):
    token = "a-token-that-is-long-enough-for-a-node"
    caller = flask_caller(limit="1/min")
    caller.application.testing = True
    with start_node(tmp_path, {"http": {"check_tokens": [token]}}) as address, dead_address() as dead:
        monkeypatch.setenv("MURMURATE_SERVER", f"{dead}, {address}")
        monkeypatch.setenv("MURMURATE_TOKEN_FILE", str(tmp_path / "token"))
        with pytest.raises(MurmurateError, match=r"MURMURATE_TOKEN_FILE.*No such file"):
            caller.get("/a")
        (tmp_path / "token").write_text(token + "\n")
        assert [caller.get("/a").status_code for _ in range(2)] == [200, 429]


def test_the_log_says_how_to_start_a_node(monkeypatch, caplog):
    with dead_address() as dead:
        monkeypatch.setenv("MURMURATE_SERVER", dead)
        caller = flask_caller(limit="1/min")
        assert [caller.get("/a").status_code for _ in range(2)] == [200, 429]
    assert caplog.text.count("murmurate serve") == 1


def test_the_log_explains_a_refused_rate(proxy, monkeypatch, caplog) -> None:
    detail = "rate: needs inline limits, which are disabled: set http.inline_limits to true"
    problem = {"title": "Bad Request", "status": 400, "field": "rate", "detail": detail}
    proxy.refuse = lambda _: SimpleNamespace(status=400, body=json.dumps(problem))
    monkeypatch.setenv("MURMURATE_SERVER", proxy.address)
    assert flask_caller(limit="50k/day").get("/a").status_code == 500
    assert "set http.inline_limits" in caplog.text
