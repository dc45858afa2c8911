<?php
// phpredis through Sentinel, on database 1. The library only asks a Sentinel, so the program connects, and does that
// again after a failure.
require __DIR__ . '/serve.php';

function connect_to_master() {
  global $argv;
  foreach ([$argv[1], getenv('OTHER_PORT')] as $port) {
    try {
      $address = sentinel((int)$port)->getMasterAddrByName('mymaster');
    } catch (RedisException) {
      continue;
    }
    if (!$address) continue;
    $client = new Redis();
    $client->connect($address[0], (int)$address[1]);
    expect($client->select(1), true);
    return $client;
  }
  throw new RedisException('No master found');
}

// If a Sentinel closes the connection, phpredis may connect again and wait for a reply without repeating its command.
function sentinel($port) {
  return version_compare(phpversion('redis'), '6', '<')
      ? new RedisSentinel('127.0.0.1', $port, 0, null, 0, 3)
      : new RedisSentinel(['host' => '127.0.0.1', 'port' => $port, 'readTimeout' => 3]);
}

// phpredis throws only some errors. For the others it returns false.
function call($method, ...$arguments) {
  static $client;
  try {
    $client ??= connect_to_master();
    $result = $client->$method(...$arguments);
    if ($client->getLastError() !== null) throw new RedisException($client->getLastError());
    return $result;
  } catch (RedisException $error) {
    $client = null;
    throw $error;
  }
}

function check() {
  global $argv;
  $sentinel = sentinel((int)$argv[1]);
  expect($sentinel->master('mymaster')['port'], $sentinel->getMasterAddrByName('mymaster')[1]);
  expect(array_column($sentinel->masters(), 'name'), ['mymaster']);
  expect(in_array(getenv('OTHER_PORT'), array_column($sentinel->sentinels('mymaster'), 'port')), true);
  expect($sentinel->slaves('mymaster'), []);
  expect(call('role')[0], 'master');
}

serve([
  'check' => 'check',
  'get' => fn($key) => call('get', $key),
  'set' => fn($key, $value) => expect(call('set', $key, $value), true),
  'get_many' => fn(...$keys) => call('mget', $keys),
  'set_many' => fn($value, ...$keys) => expect(call('mset', array_fill_keys($keys, $value)), true),
  'incr' => fn($key) => call('incr', $key),
  'node' => fn() => [call('rawCommand', 'SENTINEL', 'MYID'), call('rawCommand', 'CLIENT', 'ID')],
]);
