// node-redis with its client-side cache. The protocol is in ../redis_caches_test.py.
const { ok } = require("assert/strict");
const { createInterface } = require("readline");
const { setTimeout: sleep } = require("timers/promises");
const { createClient } = require("redis");

(async () => {
  const [reader, writer] = await Promise.all([{ RESP: 3, clientSideCache: {} }, {}].map((options, side) =>
    createClient({ url: `redis://${process.argv[2 + side]}`, ...options }).on("error", () => {}).connect()));
  const attempt = (action) => action().catch(() => sleep(100));
  for await (const value of createInterface({ input: process.stdin })) {
    while (await attempt(() => writer.set("node-redis", value)) !== "OK");
    while (await attempt(() => reader.get("node-redis")) !== value) await sleep(10);
    const hits = () => reader.clientSideCache.stats().hitCount, before = hits();
    while (hits() === before) ok(await reader.get("node-redis") === value);
    console.log(value);
  }
  process.exit(0);
})();
