"""redis-py: values, a pipeline, WATCH, scans and channels, in both versions of the protocol."""
import redis
from common import NAME, OTHER_URL, URL

for protocol in (2, 3):
    key = f"{NAME}:{protocol}"
    one, other = (redis.from_url(url, protocol=protocol, decode_responses=True) for url in (URL, OTHER_URL))
    assert one.pipeline().set(key, 1, ex=60).incr(key).hset(key + ":h", mapping={"a": 1}).execute() == [True, 2, 1]

    def double(pipe, key=key):
        value = int(pipe.get(key))
        pipe.multi()
        pipe.set(key, value * 2)

    other.transaction(double, key)
    assert one.get(key) == "4" and other.hgetall(key + ":h") == {"a": "1"}
    assert set(one.scan_iter(key + "*")) == {key, key + ":h"}
    listener = other.pubsub()
    listener.subscribe(key)
    listener.get_message(timeout=5)
    assert one.publish(key, "hello") == 1 and listener.get_message(timeout=5)["data"] == "hello"
