// socket.io's adapter: of two servers one broadcasts to, and lists, a client of the other. They listen at $PORT and $PORT + 1.
const { equal } = require("assert/strict");
const { once } = require("events");
const { createAdapter } = require("@socket.io/redis-adapter");
const Redis = require("ioredis");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");
const { check, name, otherUrl, sleep, url } = require("./common");

const port = Number(process.env.PORT);

async function broadcast(connect, key) {
  const listeners = [url, otherUrl].map(() => require("http").createServer());
  const [first] = [url, otherUrl].map((address, n) => new Server(listeners[n].listen(port + n, "127.0.0.1"),
    { adapter: createAdapter(connect(address), connect(address), { key }) }));
  const client = io(`http://127.0.0.1:${port + 1}`, { transports: ["websocket"], forceNew: true });
  await once(client, "connect");
  await sleep(1000);
  first.emit("news", "hello");
  equal((await once(client, "news"))[0], "hello");
  const found = (await first.fetchSockets()).length;
  equal(found, 1, `the broadcast arrived, but fetchSockets() finds ${found} of 1 clients`);
  client.close();
  listeners.forEach((listener) => listener.close());
}

check(async () => {
  await broadcast((address) => new Redis(address), name);
  await broadcast((address) => new Redis.Cluster([address]), `${name}cluster`);
});
