"""The Flask decorator."""

import pytest
from flask import Blueprint, Flask, abort
from flask.views import MethodView

from murmurate.flask import limit


@pytest.fixture
def app(private):
    return Flask("shop")


def codes(app, *paths, method="GET"):
    return [app.test_client().open(path, method=method).status_code for path in paths]


def ok():
    return "ok"


async def created():
    return {}, 201


@pytest.mark.parametrize(("view", "status"), [(ok, 200), (created, 201), (lambda: abort(401), 401)])
def test_headers_and_denial(app, view, status):
    app.get("/")(limit("1/min")(view))
    first = app.test_client().get("/")
    assert first.status_code == status
    assert first.headers["RateLimit-Remaining"] == "0"
    denial = app.test_client().get("/")
    assert denial.status_code == denial.json["status"] == 429
    assert denial.content_type == "application/problem+json"


def test_stacked_limits_keep_their_counters_when_one_is_skipped(app):
    @app.get("/")
    @limit("2/min", skip=lambda request: "staff" in request.args)
    @limit("3/min", key=lambda request: request.args.get("user"))
    def view():
        return ""

    assert app.test_client().get("/").headers.getlist("RateLimit-Remaining") == ["1"]
    assert codes(app, "/?staff", "/?staff", "/?staff") == [200, 200, 429]
    assert codes(app, "/?user=a", "/?user=b") == [200, 429]


def test_view_classes(app):
    class Plain(MethodView):
        def get(self):
            return ""

        async def post(self):
            return ""

    @limit("1/min")
    class Whole(Plain):
        pass

    class Listed(Plain):
        decorators = (limit("1/min"),)

    class Each(Plain):
        get = limit("1/min")(Plain.get)
        post = limit("1/min")(Plain.post)

    for view in (Plain, Whole, Listed, Each):
        app.add_url_rule(f"/{view.__name__}", view_func=view.as_view(view.__name__))
    paths = ["/Plain", "/Whole", "/Listed", "/Each"]
    assert codes(app, *paths) == [200, 200, 200, 200]
    assert codes(app, *paths, method="HEAD") == [200, 429, 429, 429]
    assert codes(app, *paths, "/Each", method="POST") == [200, 429, 429, 200, 429]


def test_blueprints_and_the_application(app):
    blueprint = limit("1/min")(Blueprint("api", __name__))
    blueprint.get("/a")(ok)
    blueprint.get("/b")(created)
    app.register_blueprint(blueprint, url_prefix="/v1")
    app.register_blueprint(blueprint, url_prefix="/v2", name="v2")
    limit("4/min")(app)
    assert codes(app, "/v1/a", "/v1/b", "/v2/b", "/unknown", "/other") == [200, 429, 201, 404, 429]


@pytest.mark.parametrize("owner", [Flask("shop"), Blueprint("api", __name__)])
def test_a_limit_above_the_route_fails(owner):
    with pytest.raises(TypeError, match="put @limit below"):

        @limit("1/min")
        @owner.get("/")
        def view():
            return ""


def test_a_registered_view_can_be_replaced(app):
    @app.get("/")
    def view():
        return ""

    app.view_functions["view"] = limit("1/min")(view)
    assert codes(app, "/", "/") == [200, 429]
