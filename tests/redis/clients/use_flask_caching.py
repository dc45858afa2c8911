"""A Flask application with a cached page."""
import itertools

import flask
import flask_caching

from serve import PORT, expect, serve

app = flask.Flask(__name__)
cache = flask_caching.Cache(app, config={
    "CACHE_TYPE": "RedisCache",
    "CACHE_REDIS_URL": f"redis://127.0.0.1:{PORT}/0",
    "CACHE_DEFAULT_TIMEOUT": 3600,
})
renderings = itertools.count(1)


@app.route("/")
@cache.cached()
def page():
    return str(next(renderings))


def check():
    browser = app.test_client()
    expect([browser.get("/").text, browser.get("/").text], ["1", "1"])
    cache.clear()
    expect(browser.get("/").text, "2")
    expect([cache.add("user", "anna"), cache.add("user", "ben"), cache.get("user")], [True, False, "anna"])


serve(check=check, get=cache.get, set=cache.set, get_many=cache.get_many, incr=cache.cache.inc,
      set_many=lambda value, *keys: cache.set_many(dict.fromkeys(keys, value)))
