// A BullMQ producer and worker. JobProgram in ci/tools/redis_apps.py describes the arguments, input and output.
const { deepEqual } = require("assert/strict");
const { createInterface } = require("readline");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");
const { name, sleep, url } = require("./common");

const CONCURRENCY = 16;
const [addresses, service] = process.argv.slice(2);
const report = (error) => console.error(error.message);

function connect() {
  const sentinels = addresses.split(",").map((address) => address.split(":")).map(([host, port]) => ({ host, port: Number(port) }));
  const options = { maxRetriesPerRequest: null };
  return (service ? new Redis({ sentinels, name: service, ...options }) : new Redis(url, options)).on("error", report);
}

async function retried(call) {
  for (;; await sleep(100)) {
    try {
      return await call();
    } catch (error) {
      report(error);
    }
  }
}

async function main() {
  const queue = new Queue(name, { connection: connect() }).on("error", report);
  // A job whose hand-over was cut off by a failure stalls, and returns to the queue when its lock expires.
  const recovery = { lockDuration: 10000, stalledInterval: 2000, maxStalledCount: 100 };
  let runs = 0, added = 0, finished = 0;
  new Worker(name, async (job) => (++runs, 2 * job.data.n), { connection: connect(), concurrency: CONCURRENCY, ...recovery })
    .on("error", report);
  (async () => {
    for (;; await sleep(50)) console.log(finished = await retried(() => queue.getCompletedCount()));
  })();

  for await (const line of createInterface({ input: process.stdin })) {
    await Promise.all(Array.from({ length: CONCURRENCY }, async () => {
      while (added < Number(line)) {
        const n = added++;
        await retried(() => queue.add("double", { n }, { jobId: `job${n}`, attempts: 10 }));
      }
    }));
  }
  while (finished < added) await sleep(50);
  for (let first = 0; first < added; first += 100) {
    const numbers = Array.from({ length: Math.min(100, added - first) }, (_, i) => first + i);
    const jobs = await retried(() => Promise.all(numbers.map((n) => queue.getJob(`job${n}`))));
    deepEqual(jobs.map((job) => job?.returnvalue), numbers.map((n) => 2 * n));
  }
  console.log(JSON.stringify({ verified: added, repeated: runs - added }));
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
