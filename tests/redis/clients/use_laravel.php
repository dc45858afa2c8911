<?php
// The cache of Laravel 8, in database 1 as in its default configuration. With the argument `tags` it uses cache tags.
require __DIR__ . '/serve.php';
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';

use Illuminate\Cache\{RedisStore, Repository};
use Illuminate\Redis\RedisManager;

$redis = new RedisManager(null, 'phpredis', [
  'options' => ['prefix' => 'laravel_database_'],
  'cache' => ['host' => '127.0.0.1', 'port' => (int)$argv[1], 'database' => 1],
]);
$name = $argv[2] ?? 'plain';
$plain = new Repository(new RedisStore($redis, $name, 'cache'));
$cache = $name === 'tags' ? $plain->tags(['people', 'authors']) : $plain;

function check() {
  global $plain, $name;
  expect([$plain->add('once', 'a', 3600), $plain->add('once', 'b', 3600), $plain->get('once')], [true, false, 'a']);
  $lock = $plain->lock('lock', 3600);
  expect([$lock->get(), $plain->lock('lock', 3600)->get(), $lock->release()], [true, false, true]);
  if ($name !== 'tags') return;
  $plain->tags(['red', 'round'])->put('apple', 'a', 3600);
  $plain->tags(['yellow'])->forever('banana', 'b');
  $plain->tags(['red'])->flush();
  expect([$plain->tags(['red', 'round'])->get('apple'), $plain->tags(['yellow'])->get('banana')], [null, 'b']);
}

// phpredis throws only some errors.
function checked($call) {
  global $redis;
  $client = $redis->connection('cache')->client();
  $client->clearLastError();
  $result = $call();
  if ($client->getLastError() !== null) throw new Exception($client->getLastError());
  return $result;
}

serve([
  'check' => 'check',
  'get' => fn($key) => checked(fn() => [$cache->get($key)]),
  'set' => fn($key, $value) => checked(fn() => $cache->put($key, $value, 3600)),
  'get_many' => fn(...$keys) => checked(fn() => array_values($cache->many($keys))),
  'set_many' => fn($value, ...$keys) => checked(fn() => $cache->putMany(array_fill_keys($keys, $value), 3600)),
  'incr' => fn($key) => checked(fn() => $cache->increment($key)),
]);
