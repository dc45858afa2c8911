// BullMQ. The braces make the queue's name a hash tag.
const readline = require('node:readline');
const { Queue, Worker } = require('bullmq');

const connection = { host: '127.0.0.1', port: Number(process.env.PORT) };

function work() {
  new Worker('{mail}', async (job) => console.log(`ran ${job.data.number}.`), { connection, concurrency: 4 });
}

async function enqueue() {
  const queue = new Queue('{mail}', { connection });
  for await (const line of readline.createInterface(process.stdin)) {
    const [number, delay] = line.split(' ');
    await queue.add('send', { number }, { delay: delay * 1000 });
    console.log(`queued ${number}.`);
  }
  await queue.close();
}

({ work, enqueue })[process.argv[2]]();
