// redlock: a lock is taken, refused to another, extended and released.
const { rejects } = require("assert/strict");
const Redis = require("ioredis");
const Redlock = require("redlock");
const { check, name, otherUrl, url } = require("./common");

check(async () => {
  const [one, rival] = [url, otherUrl].map((address) => new Redlock([new Redis(address)], { retryCount: 0 }));
  const lock = await one.lock(name, 30000);
  await rejects(rival.lock(name, 30000), Redlock.LockError);
  await (await lock.extend(30000)).unlock();
  await (await rival.lock(name, 30000)).unlock();
});
