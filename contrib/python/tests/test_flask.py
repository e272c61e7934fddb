"""The Flask decorator."""

import flask_restx
import pytest
from flask import Blueprint, Flask, abort
from flask.views import MethodView, View
from werkzeug.middleware.dispatcher import DispatcherMiddleware

from murmurate import WSGIMiddleware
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


def registering(app):
    """Returns a decorator that routes to a view class at once, as those of many extensions do."""

    def route(rule):
        def register(view_class):
            app.add_url_rule(rule, view_func=view_class.as_view(rule))
            return view_class

        return register

    return route


def namespace_route(app):
    return flask_restx.Api(app).namespace("shop", path="/").route


@pytest.mark.parametrize("application", ["", "shop"])
@pytest.mark.parametrize(
    ("base", "router"),
    [
        (MethodView, registering),
        (flask_restx.Resource, lambda app: flask_restx.Api(app).route),
        (flask_restx.Resource, namespace_route),
    ],
)
def test_a_limit_above_a_decorator_that_registers_a_class(app, base, router, application, caplog):
    route = router(app)

    @limit("3/day", application=application)
    @limit("1/min", application=application, only_failures=True)
    @route("/above")
    class Above(base):
        def get(self):
            return {}

        def post(self):
            abort(401)

    @route("/below")
    @limit("2/min", application=application)
    class Below(base):
        def get(self):
            return {}

    assert codes(app, "/above") == [200]
    assert codes(app, "/above", "/above", method="POST") == [401, 429]
    assert app.test_client().get("/above").headers["RateLimit-Limit"] == "3"
    assert codes(app, "/below", "/below", "/below") == [200, 200, 429]
    assert not caplog.text


def test_a_limited_class_keeps_its_dispatch(app):
    class Guard(View):
        async def dispatch_request(self):
            return "", 401

    @limit("1/min")
    @registering(app)("/async")
    class Async(Guard):
        pass

    @limit("1/min")
    class Base(View):
        pass

    @registering(app)("/mixin")
    class WithMixin(Base, Guard):
        pass

    @registering(app)("/free")
    class Free(Async):
        decorators = ()

    assert codes(app, "/async", "/async", "/mixin", "/mixin", "/free", "/free") == [401, 429, 401, 429, 401, 401]


def test_a_class_that_is_no_view_warns(caplog):
    @limit("1/min")
    class Pages:
        def get(self): ...

    assert "put @limit on those methods" in caplog.text


def test_handlers_with_one_name_count_apart(app):
    @registering(app)("/")
    class Login(MethodView):
        get = limit("1/min")(lambda _: "")
        post = limit("1/min")(lambda _: "")

    assert codes(app, "/", "/") + codes(app, "/", "/", method="POST") == [200, 429, 200, 429]


def limit_with_middleware(app):
    app.wsgi_app = WSGIMiddleware(app.wsgi_app, limit="2/min")


@pytest.fixture
def files(tmp_path):
    (tmp_path / "a.css").write_text("")
    return tmp_path


@pytest.mark.parametrize("limit_all", [limit("2/min"), limit_with_middleware])
@pytest.mark.parametrize("prefix", ["/static", "/größe", ""])
def test_static_files_do_not_count(private, files, limit_all, prefix):
    app = Flask("shop", static_folder=files, static_url_path=prefix)
    limit_all(app)
    admin = Blueprint("admin", __name__, url_prefix="/admin")
    admin.register_blueprint(Blueprint("charts", __name__, static_folder=files, static_url_path="/assets"))
    admin.add_url_rule("/page", "static", ok)
    app.register_blueprint(admin)
    app.add_url_rule(f"{prefix}/report", view_func=ok)

    assets = [f"{prefix}/a.css", "/admin/assets/a.css"]
    assert codes(app, *assets * 2) == [200] * 4
    assert codes(app, "/admin/page", f"{prefix}/report", "/admin/page", *assets) == [200, 200, 429, 200, 200]
    assert codes(app, assets[0], method="POST") == [429]


def test_a_limited_blueprint_skips_its_static_files(app, files):
    admin = limit("1/min")(Blueprint("admin", __name__, static_folder=files, static_url_path="/assets"))
    admin.get("/page")(ok)
    app.register_blueprint(admin)
    assert codes(app, "/assets/a.css", "/page", "/page", "/assets/a.css") == [200, 200, 429, 200]


def test_static_files_do_not_hide_another_application(private, files):
    app, blog = Flask("shop", static_folder=files, static_url_path=""), Flask("blog")
    blog.get("/page")(ok)
    app.wsgi_app = DispatcherMiddleware(app.wsgi_app, {"/blog": blog})
    limit_with_middleware(app)
    assert codes(app, "/a.css", *["/blog/page"] * 3) == [200, 200, 200, 429]


def test_policies_apply_to_static_files(private, files):
    app = Flask("shop", static_folder=files, static_url_path="")
    app.wsgi_app = WSGIMiddleware(app.wsgi_app)
    assert "RateLimit-Remaining" in app.test_client().get("/a.css").headers
