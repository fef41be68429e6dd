// ioredis as a client of failover_test.py.
const Redis = require("ioredis");

const [mode, addresses, key] = process.argv.slice(2);
const nodes = addresses.split(",").map((address) => ({ host: address.split(":")[0], port: Number(address.split(":")[1]) }));
const client = mode === "sentinel" ? new Redis({ sentinels: nodes, name: "mymaster" }) : new Redis.Cluster(nodes);
const report = (error) => console.error(key, error.message);
client.on("error", report);

(async () => {
  for (let number = 0; ; ++number) {
    await client.rpush(key, number).then(() => console.log(String(number)), report);
    await new Promise((done) => setTimeout(done, 20));
  }
})();
