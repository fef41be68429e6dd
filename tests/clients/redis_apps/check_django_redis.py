"""django-redis as Django's cache: values, expiry, counters, patterns, and a lock."""
from django.conf import settings
from django.core.cache import cache

from common import NAME, URL

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL, "KEY_PREFIX": NAME}})
cache.set_many({"a": {"x": 1}, "n": 1}, 60)
assert cache.get_many(["a", "n"]) == {"a": {"x": 1}, "n": 1} and 0 < cache.ttl("a") <= 60
assert not cache.add("a", 2) and cache.incr("n") == 2
assert cache.delete_pattern("*") == 2
with cache.lock("lock", timeout=10):
    pass
