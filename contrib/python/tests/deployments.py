"""The ways in which the applications of echo.py are served."""

import socket
from contextlib import AbstractContextManager
from typing import Any

import fastapi
from django_project import MIDDLEWARE, on_django
from echo import django_patterns, fastapi_app, flask_app, one_token
from harness import STRICT
from servers import on_gunicorn, on_uvicorn, on_werkzeug
from werkzeug.exceptions import NotFound
from werkzeug.middleware.dispatcher import DispatcherMiddleware

from murmurate import ASGIMiddleware, AsyncClient, Client, WSGIMiddleware

# What callers put before a route's path, by deployment.
PREFIXES = {
    "uvicorn": [""],
    "uvicorn-root-path": [""],
    "fastapi-root-path": ["", "/api"],
    "fastapi-mount": ["/api", "/v1/api"],
    "fastapi-twice": [""],
    "werkzeug": [""],
    "flask-dispatcher": ["/api"],
    "flask-twice": [""],
    "gunicorn-script-name": ["/api"],
    "django-wsgi": [""],
    "django-asgi": ["", "/api"],
}


def deploy(name: str, node: str) -> AbstractContextManager[socket.socket]:
    match name:
        case "uvicorn":
            return on_uvicorn(fastapi_app(node))
        case "uvicorn-root-path":
            return on_uvicorn(fastapi_app(node), root_path="/api")
        case "fastapi-root-path":
            return on_uvicorn(fastapi_app(node, root_path="/api"))
        case "fastapi-mount":
            app = mounted("/api", fastapi_app(node))
            app.mount("/v1", mounted("/api", fastapi_app(node)))
            app.add_middleware(ASGIMiddleware, client=AsyncClient(node, **STRICT))
            return on_uvicorn(app, root_path="/edge")
        case "fastapi-twice":
            return on_uvicorn(ASGIMiddleware(fastapi_app(node), client=AsyncClient(node, **STRICT), charge=one_token))
        case "werkzeug":
            return on_werkzeug(flask_app(node))
        case "flask-dispatcher":
            dispatcher = DispatcherMiddleware(NotFound(), {"/api": flask_app(node)})
            return on_werkzeug(WSGIMiddleware(dispatcher, client=Client(node, **STRICT)))
        case "flask-twice":
            return on_werkzeug(WSGIMiddleware(flask_app(node), client=Client(node, **STRICT), charge=one_token))
        case "gunicorn-script-name":
            # With this header map, X_User and X-User are one header, as under wsgiref.
            return on_gunicorn(f"echo:flask_app({node!r})", "--env=SCRIPT_NAME=/api", "--header-map=dangerous")
        case "django-wsgi" | "django-asgi":
            options = {"client": Client(node, **STRICT), "charge": lambda request: one_token(request.META)}
            settings = {"MIDDLEWARE": [MIDDLEWARE], "MURMURATE": options, "FORCE_SCRIPT_NAME": "/api"}
            return on_django(name.removeprefix("django-"), django_patterns(), **settings)
    raise ValueError(name)


def mounted(prefix: str, inner: Any) -> fastapi.FastAPI:
    app = fastapi.FastAPI()
    app.mount(prefix, inner)
    return app
