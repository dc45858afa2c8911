// Bee-Queue. The braces make the queue's name a hash tag.
const readline = require('node:readline');
const Queue = require('bee-queue');

const redis = { host: '127.0.0.1', port: Number(process.env.PORT) };

function work() {
  const queue = new Queue('{mail}', { redis, activateDelayedJobs: true }).on('error', console.error);
  queue.process(4, async (job) => console.log(`ran ${job.data.number}.`));
  queue.checkStalledJobs(5000);
}

async function enqueue() {
  const queue = new Queue('{mail}', { redis, isWorker: false }).on('error', console.error);
  for await (const line of readline.createInterface(process.stdin)) {
    const [number, delay] = line.split(' ');
    const job = queue.createJob({ number });
    if (delay > 0) job.delayUntil(Date.now() + delay * 1000);
    await job.save();
    console.log(`queued ${number}.`);
  }
  await queue.close();
}

({ work, enqueue })[process.argv[2]]();
