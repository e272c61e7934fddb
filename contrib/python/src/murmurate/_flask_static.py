"""Recognizes requests for the static files of a Flask application, without importing Flask.

One page loads dozens of them, which would use up a limit around the whole application.
"""

import os
from functools import cached_property
from typing import Any
from wsgiref.types import WSGIEnvironment


def static_folder(app: Any, endpoint: str | None) -> str | None:
    """Returns the folder that an endpoint serves, if Flask has added it for the application or a blueprint."""
    blueprint, _, name = (endpoint or "").rpartition(".")
    if name != "static":
        return None
    owner = app.blueprints.get(blueprint) if blueprint else app
    # Without a folder, "static" is the name of an ordinary view.
    return getattr(owner, "static_folder", None)


class StaticFiles:
    """Is for middleware, which sees a request before Flask has routed it."""

    def __init__(self, app: Any) -> None:
        self._app = app

    @cached_property
    def _prefixes(self) -> tuple[str, ...]:
        """These spare most requests a second routing. Flask takes no more routes after the first request."""
        rules = [rule.rule for rule in self._app.url_map.iter_rules() if static_folder(self._app, rule.endpoint)]
        # PATH_INFO has one character for each byte.
        return tuple(rule.partition("<")[0].encode().decode("latin-1") for rule in rules)

    def has(self, environ: WSGIEnvironment) -> bool:
        if not environ.get("PATH_INFO", "").startswith(self._prefixes):
            return False
        from werkzeug.exceptions import HTTPException
        from werkzeug.security import safe_join

        app = self._app
        try:
            adapter = app.create_url_adapter(app.request_class(environ, populate_request=False))
            endpoint, values = adapter.match()
        except HTTPException:
            return False
        folder = static_folder(app, endpoint)
        file = safe_join(folder, values.get("filename", "")) if folder else None
        # With static_url_path="" every path matches, even one that later middleware gives to another application.
        return file is not None and os.path.isfile(file)
