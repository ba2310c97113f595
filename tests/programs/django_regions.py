"""A shop with Django's sessions and the rate limiters of `limits`: `django_regions.py HOST PORT HTTP_PORT`.

`python3 -m lib.regions application` runs one in each of two regions. Nothing in it knows of regions.
"""

import sys
from wsgiref.simple_server import make_server

import limits
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, JsonResponse
from django.urls import path
from limits.storage import storage_from_string
from limits.strategies import STRATEGIES

host, port, http_port = sys.argv[1:]
URL = f"redis://{host}:{port}/0"
LIMIT = limits.parse("10/day")
storage = storage_from_string(URL)
settings.configure(
    SECRET_KEY="the same in both regions",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": URL}},
)


def session(request: HttpRequest) -> JsonResponse:
    """Stores the query's parameters, if it has any."""
    for name, value in request.GET.items():
        request.session[name] = value
    return JsonResponse({name: value for name, value in request.session.items() if not name.startswith("_")})


def login(request: HttpRequest) -> JsonResponse:
    request.session.cycle_key()
    return session(request)


def logout(request: HttpRequest) -> JsonResponse:
    request.session.flush()
    return session(request)


def expire(request: HttpRequest, seconds: int) -> JsonResponse:
    request.session.set_expiry(seconds)
    return session(request)


def hit(_: HttpRequest, strategy: str, user: str) -> JsonResponse:
    return JsonResponse({"allowed": STRATEGIES[strategy](storage).hit(LIMIT, strategy, user)})


urlpatterns = [
    path("session", session),
    path("login", login),
    path("logout", logout),
    path("expire/<int:seconds>", expire),
    path("hit/<strategy>/<user>", hit),
]
make_server("127.0.0.1", int(http_port), get_wsgi_application()).serve_forever()
