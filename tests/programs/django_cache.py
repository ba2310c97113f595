"""django-redis as Django's cache: values, TTLs, counters, a lock, and deleting by a pattern: `django_cache.py HOST PORT`."""

from importlib.metadata import version

from django.conf import settings
from django.core.cache import cache
from until import address

host, port = address()
settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{host}:{port}/1"}})

cache.set_many({"page:a": [1], "page:b": {"n": 2}}, 100)
assert cache.get_many(["page:a", "page:b"]) == {"page:a": [1], "page:b": {"n": 2}} and not cache.add("page:a", 0)
assert cache.touch("page:a", 1000) and 100 < cache.ttl("page:a") <= 1000 and cache.pttl("page:a") > 100_000
assert cache.persist("page:a") and cache.ttl("page:a") is None
cache.set("visits", 1)
assert cache.incr("visits", 2) == 3 and cache.delete("visits") and not cache.has_key("visits")
with cache.lock("lock", timeout=100):
    assert not cache.lock("lock").acquire(blocking=False)
assert not cache.has_key("lock")
assert cache.delete_pattern("page:*") == 2 and cache.get("page:b") is None
print(f"django-redis {version('django-redis')}: ok")
