"""Django's cache and sessions over django-redis."""
import sys

from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

from serve import PORT, expect, lock_requests, serve

DATABASE = sys.argv[2]

settings.configure(SECRET_KEY="test", CACHES={"default": {
    "BACKEND": "django_redis.cache.RedisCache",
    "LOCATION": f"redis://127.0.0.1:{PORT}/{DATABASE}",
    "TIMEOUT": 3600,
    # Keys have no prefix, so that the locks are those of the other clients.
    "KEY_FUNCTION": lambda key, prefix, version: key,
}})


def check():
    expect([cache.add("django:count", 1), cache.add("django:count", 2)], [True, False])
    expect(cache.incr("django:count", 5), 6)
    expect(cache.get_or_set("django:user", {"name": "anna"}), {"name": "anna"})
    expect(cache.touch("django:user", 1000), True)
    expect(0 < cache.ttl("django:user") <= 1000, True)
    expect(cache.persist("django:user"), True)
    expect(cache.delete_pattern("django:*", itersize=1000), 2)

    session = SessionStore()
    session["user"] = "anna"
    session.save()
    key = session.session_key
    expect(SessionStore(key).get("user"), "anna")
    session.flush()
    expect(SessionStore(key).get("user"), None)


serve(check=check, get=cache.get, set=cache.set,
      get_many=lambda *keys: list(map(cache.get_many(keys).get, keys)),
      set_many=lambda value, *keys: cache.set_many(dict.fromkeys(keys, value)),
      incr=lambda key: cache.incr(key, ignore_key_check=True),
      **lock_requests(cache.lock))
