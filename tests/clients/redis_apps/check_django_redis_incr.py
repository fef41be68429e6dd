"""django-redis: cache.incr() by four threads at once loses nothing."""
from concurrent.futures import ThreadPoolExecutor

from django.conf import settings
from django.core.cache import cache

from common import NAME, URL

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL, "KEY_PREFIX": NAME}})
cache.set("visits", 0, 600)
with ThreadPoolExecutor(4) as pool:
    list(pool.map(lambda _: cache.incr("visits"), range(200)))
assert cache.get("visits") == 200, f"200 increments without an error, and the counter says {cache.get('visits')}"
