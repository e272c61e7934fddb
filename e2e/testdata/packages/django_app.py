from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
from murmurate.django import limit

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1"])


@limit("5/min")
def login(request):
    return HttpResponse("welcome")


urlpatterns = [path("django", login)]
app = get_wsgi_application()
