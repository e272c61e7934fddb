"""The same routes in each framework, with one limit object on all of them. A handler names its route."""

import fastapi
import flask
from deployments import mounted
from django.conf.urls.i18n import i18n_patterns
from django.http import HttpResponse
from django.urls import include, path
from django_project import on_django
from harness import STRICT
from servers import on_gunicorn, on_uvicorn, on_werkzeug

import murmurate.django
import murmurate.fastapi
import murmurate.flask
from murmurate import AsyncClient, Client

COUNT = 10_000
RATE = f"{COUNT}/h"
PATHS = {"login": "/login", "path": "/users/{user}/token", "query": "/query"}
METHODS = ["GET", "HEAD", "POST"]
# What callers put before a route's path, by deployment.
PREFIXES = {
    "fastapi": ["", "/api"],
    "fastapi-mount": ["/acme", "/other"],
    "flask": [""],
    "flask-gunicorn": ["/api"],
    "django-wsgi": ["", "/de", "/fr"],
    "django-asgi": ["/acme", "/other"],
}


def deploy(name, node):
    match name:
        case "fastapi":
            return on_uvicorn(fastapi_app(node, root_path="/api"))
        case "fastapi-mount":
            return on_uvicorn(mounted("/{tenant}", fastapi_app(node)))
        case "flask":
            return on_werkzeug(flask_app(node))
        case "flask-gunicorn":
            return on_gunicorn(f"limited:flask_app({node!r})", "--env=SCRIPT_NAME=/api", "--workers=2", "--preload")
        case "django-wsgi":
            patterns = i18n_patterns(*django_patterns(node), prefix_default_language=False)
            return on_django("wsgi", patterns, MIDDLEWARE=["django.middleware.locale.LocaleMiddleware"])
        case "django-asgi":
            return on_django("asgi", [path("<tenant>/", include(django_patterns(node)))])
    raise ValueError(name)


def fastapi_app(node, **options):
    def handler(name):
        return lambda: fastapi.Response(headers={"Route": name})

    app = fastapi.FastAPI(**options)
    dependencies = [fastapi.Depends(murmurate.fastapi.limit(RATE, client=AsyncClient(node, **STRICT)))]
    for name, pattern in PATHS.items():
        app.add_api_route(pattern, handler(name), methods=METHODS, dependencies=dependencies)
    return app


def flask_app(node):
    @murmurate.flask.limit(RATE, client=Client(node, **STRICT))
    def view(**_):
        return "", {"Route": flask.request.endpoint}

    app = flask.Flask(__name__)
    for name, pattern in PATHS.items():
        app.add_url_rule(pattern.format(user="<user>"), name, view, methods=METHODS, strict_slashes=False)
    return app


def django_patterns(node):
    limit = murmurate.django.limit(RATE, client=Client(node, **STRICT))

    def view(name):
        return limit(lambda request, **_: HttpResponse(headers={"Route": name}))

    return [path(pattern[1:].format(user="<user>"), view(name)) for name, pattern in PATHS.items()]
