"""Applications whose handlers answer with the value that they read, and policies that count by that value."""

import json
from typing import Any

import fastapi
import flask
from django import urls
from django.http import JsonResponse
from harness import STRICT

from murmurate import ASGIMiddleware, AsyncClient, Client, WSGIMiddleware

HOURLY = {"algorithm": "fixed_window", "rate": "1000000/h", "align": "first"}
# The path and the key of each policy.
ROUTES = {
    "login": ("/login", "ip"),
    "path": ("/users/{user}/token", "path:user"),
    "header": ("/header", "header:X-User"),
    "underscore": ("/underscore", "header:X_User"),
    "query": ("/query", "query:user"),
    "cookie": ("/cookie", "cookie:user"),
    "json": ("/json", "body:user"),
    "nested": ("/nested", "body:account.user"),
    "form": ("/form", "body:user"),
}
PRICES = {"small": 1, "large": 20}
CONFIG = {
    "http": {"trusted_proxies": ["127.0.0.1"]},
    "policies": [
        *(
            {"name": name, "match": {"path": path}, "key": [key], "require_key": True, "limits": [HOURLY]}
            for name, (path, key) in ROUTES.items()
        ),
        {"name": "prefixed", "match": {"path": "/api/login"}, "key": ["ip"], "limits": [HOURLY]},
        {
            "name": "chat",
            "match": {"path": "/chat"},
            "key": ["ip"],
            "limits": [{**HOURLY, "unit": "usd"}],
            "prices": {
                "by": "body:model",
                "per": "1M",
                "default": "small",
                "sets": [{"name": name, "costs": {"tokens": price}} for name, price in PRICES.items()],
            },
        },
    ],
}


def one_token(request: Any) -> dict[str, Any] | None:
    path = request.get("path") or request["PATH_INFO"]
    return {"costs": {"tokens": 1}} if "chat" in path else None


def member(document: Any, *names: str) -> Any:
    for name in names:
        document = document.get(name) if isinstance(document, dict) else None
    return document


def fastapi_app(node: str, **options: Any) -> fastapi.FastAPI:
    app = fastapi.FastAPI(**options)
    app.add_middleware(ASGIMiddleware, client=AsyncClient(node, **STRICT), charge=one_token)

    async def read(policy: str, request: fastapi.Request) -> Any:
        match policy:
            case "path":
                return request.path_params["user"]
            case "header":
                return request.headers.get("X-User")
            case "underscore":
                return request.headers.get("X_User")
            case "query":
                return request.query_params.get("user")
            case "cookie":
                return request.cookies.get("user")
            case "json":
                return member(await request.json(), "user")
            case "nested":
                return member(await request.json(), "account", "user")
            case "chat":
                return member(await request.json(), "model")
            case "form":
                async with request.form() as form:
                    value = form.get("user")
                    return value if isinstance(value, str) else None  # a file names no user
        return None

    def add(policy: str, path: str) -> None:
        @app.post(path)
        async def handler(request: fastapi.Request) -> Any:
            try:
                return {"policy": policy, "value": await read(policy, request)}
            except ValueError:
                raise fastapi.HTTPException(400) from None

        @app.websocket(path)
        async def accept(socket: fastapi.WebSocket) -> None:
            await socket.accept()
            await socket.close()

    add("chat", "/chat")
    for policy, (path, _) in ROUTES.items():
        add(policy, path)
    return app


def flask_app(node: str) -> flask.Flask:
    app = flask.Flask(__name__)
    app.wsgi_app = WSGIMiddleware(app.wsgi_app, client=Client(node, **STRICT), charge=one_token)
    request = flask.request
    readers = {
        "login": lambda: None,
        "path": lambda: request.view_args["user"],
        "header": lambda: request.headers.get("X-User"),
        "underscore": lambda: request.headers.get("X_User"),
        "query": lambda: request.args.get("user"),
        "cookie": lambda: request.cookies.get("user"),
        "json": lambda: member(request.get_json(force=True), "user"),
        "nested": lambda: member(request.get_json(force=True), "account", "user"),
        "chat": lambda: member(request.get_json(force=True), "model"),
        "form": lambda: request.form.get("user"),
    }

    def handler(**_: str) -> dict[str, Any]:
        return {"policy": request.endpoint, "value": readers[request.endpoint]()}

    app.post("/chat", endpoint="chat")(handler)
    for policy, (path, _) in ROUTES.items():
        app.post(path.replace("{user}", "<user>"), endpoint=policy)(handler)
    return app


def django_patterns() -> list[Any]:
    def view(request: Any, policy: str, user: str = "") -> JsonResponse:
        readers = {
            "login": lambda: None,
            "path": lambda: user,
            "header": lambda: request.headers.get("X-User"),
            "underscore": lambda: request.headers.get("X_User"),
            "query": lambda: request.GET.get("user"),
            "cookie": lambda: request.COOKIES.get("user"),
            "json": lambda: member(json.loads(request.body), "user"),
            "nested": lambda: member(json.loads(request.body), "account", "user"),
            "chat": lambda: member(json.loads(request.body), "model"),
            "form": lambda: request.POST.get("user"),
        }
        try:
            return JsonResponse({"policy": policy, "value": readers[policy]()})
        except ValueError:
            return JsonResponse({}, status=400)

    paths = {"chat": "/chat"} | {policy: path for policy, (path, _) in ROUTES.items()}
    return [urls.path(path[1:].format(user="<user>"), view, {"policy": policy}) for policy, path in paths.items()]
