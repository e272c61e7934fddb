"""A REST framework project with token authentication, whose throttles come from its settings alone.

Run as a script, it creates its database in the directory THROTTLED_DIR.
"""

# ruff: noqa: E402

import os

import django
from django.conf import settings

settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{os.environ['THROTTLED_DIR']}/db"}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "rest_framework.authtoken"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    REST_FRAMEWORK={
        "DEFAULT_AUTHENTICATION_CLASSES": ["rest_framework.authentication.TokenAuthentication"],
        "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
        "DEFAULT_THROTTLE_CLASSES": [
            "murmurate.django.throttling.AnonRateThrottle",
            "murmurate.django.throttling.UserRateThrottle",
            "murmurate.django.throttling.ScopedRateThrottle",
        ],
        "DEFAULT_THROTTLE_RATES": {"anon": "3/hour", "user": "10/hour", "exports": "2/day"},
    },
)
django.setup()

# These imports read the settings.
from django.contrib.auth.models import User
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from rest_framework.authtoken.models import Token
from rest_framework.response import Response
from rest_framework.routers import SimpleRouter
from rest_framework.viewsets import ViewSet


class Orders(ViewSet):
    def list(self, request: object) -> Response:
        return Response([])


class Exports(Orders):
    throttle_scope = "exports"


router = SimpleRouter()
router.register("orders", Orders, basename="order")
router.register("exports", Exports, basename="export")
urlpatterns = router.urls
app = get_wsgi_application()

if __name__ == "__main__":
    call_command("migrate", verbosity=0)
    for name in ("ann", "bob", "cid"):
        Token.objects.create(key=name, user=User.objects.create(username=name))
