"""Django projects for tests. Django's settings are global, so only one is active at a time."""

from contextlib import contextmanager
from types import ModuleType

import django
from django.conf import settings
from django.core.handlers.asgi import ASGIHandler
from django.core.handlers.wsgi import WSGIHandler
from django.test import override_settings
from servers import on_uvicorn, on_werkzeug

MIDDLEWARE = "murmurate.django.RateLimitMiddleware"

settings.configure(
    ALLOWED_HOSTS=["*"],
    LOGGING_CONFIG=None,
    SECRET_KEY="test",
    TIME_ZONE=None,
    REST_FRAMEWORK={
        "DEFAULT_AUTHENTICATION_CLASSES": [],
        "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
        "UNAUTHENTICATED_USER": None,
    },
)
django.setup()


@contextmanager
def on_django(interface, patterns, **more_settings):
    """Serves URL patterns through "wsgi" or "asgi"."""
    urls = ModuleType("urls")
    urls.urlpatterns = patterns
    with override_settings(ROOT_URLCONF=urls, **more_settings):
        server = on_werkzeug(WSGIHandler()) if interface == "wsgi" else on_uvicorn(ASGIHandler())
        with server as listener:
            yield listener
