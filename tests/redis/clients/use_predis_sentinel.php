<?php
// Predis through Sentinel, on database 1.
require __DIR__ . '/serve.php';
require 'Predis/autoload.php';

// Predis forgets each Sentinel that has failed, so a program that runs for long needs a new client after an error.
function call($method, ...$arguments) {
  global $argv;
  static $client;
  // The library suppresses its warnings with @, which the handler of `serve` ignores.
  set_error_handler(fn() => true);
  try {
    $client ??= new Predis\Client(["tcp://127.0.0.1:$argv[1]?timeout=5", 'tcp://127.0.0.1:' . getenv('OTHER_PORT') . '?timeout=5'],
                                  ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => ['database' => 1]]);
    return $client->$method(...$arguments);
  } catch (Predis\PredisException $error) {
    $client = null;
    throw $error;
  } finally {
    restore_error_handler();
  }
}

serve([
  'check' => fn() => expect(call('executeRaw', ['ROLE'])[0], 'master'),
  'get' => fn($key) => [call('get', $key)],
  'set' => fn($key, $value) => expect((string)call('set', $key, $value), 'OK'),
  'get_many' => fn(...$keys) => call('mget', $keys),
  'set_many' => fn($value, ...$keys) => expect((string)call('mset', array_fill_keys($keys, $value)), 'OK'),
  'incr' => fn($key) => call('incr', $key),
  'node' => fn() => [call('executeRaw', ['SENTINEL', 'MYID']), call('executeRaw', ['CLIENT', 'ID'])],
]);
