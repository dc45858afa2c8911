// The loop of the JavaScript programs. ../programs.py describes the requests.
const { once } = require('node:events');
const readline = require('node:readline');

exports.url = `redis://127.0.0.1:${process.argv[2]}`;
exports.sentinels = [process.argv[2], process.env.OTHER_PORT].map((port) => ({ host: '127.0.0.1', port: Number(port) }));

// A program may replace console.log.
const print = console.log;

exports.serve = async (requests) => {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, ...words] = line.split(' ');
    try {
      const values = [await requests[name](...words)].flat();
      print(`ok ${values.map((value) => value ?? '-').join(' ')}`);
    } catch (error) {
      // node-redis has the errors of a transaction in `replies`.
      print(`error ${error} ${error.replies ?? ''}`.replaceAll('\n', ' '));
    }
  }
  process.exit();
};

// Starts an Express application and returns its URL.
exports.listen = async (app) => {
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
};
