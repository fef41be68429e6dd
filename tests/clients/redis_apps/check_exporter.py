"""Debian's prometheus-redis-exporter, at $PORT: the server is up, and has the series that dashboards begin with."""
import http.client
import os
import subprocess

import redis
from common import NAME, URL, until

address = f"127.0.0.1:{os.environ['PORT']}"
lines = []


def scrape():
    try:
        connection = http.client.HTTPConnection(address, timeout=10)
        connection.request("GET", "/metrics")
        lines.extend(connection.getresponse().read().decode().splitlines())
    except ConnectionError:
        pass
    return lines


redis.from_url(URL).set(NAME, 1, ex=60)
exporter = subprocess.Popen(["prometheus-redis-exporter", "-redis.addr", URL, "-web.listen-address", address])
try:
    until("metrics", scrape)
finally:
    exporter.kill()
assert "redis_up 1" in lines, "redis_up is not 1"
wanted = ["connected_clients", "commands_processed_total", "uptime_in_seconds", "memory_used_bytes", "keyspace_hits_total",
          "commands_total"]
missing = [name for name in wanted if not any(line.startswith("redis_" + name) for line in lines)]
assert not missing, f"up, but without {', '.join(missing)}"
