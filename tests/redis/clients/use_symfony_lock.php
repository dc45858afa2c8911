<?php
// Symfony Lock with its RedisStore over phpredis. A lock is a sorted set, and each step is a Lua script.
require __DIR__ . '/serve.php';
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

const HOUR = 3600;

$client = new Redis();
$client->connect('127.0.0.1', (int)$argv[1]);
$factory = new LockFactory(new RedisStore($client));
$held = [];

function new_lock($key) {
  global $factory;
  return $factory->createLock($key, HOUR, autoRelease: false);
}

function check() {
  global $argv, $client;
  $key = "symfony-check-$argv[1]";
  [$first, $second, $writer] = [new_lock($key), new_lock($key), new_lock($key)];
  expect([$first->acquireRead(), $second->acquireRead(), $writer->acquire()], [true, true, false]);
  // Only the last reader can become the writer.
  expect($first->acquire(), false);
  $second->release();
  expect([$first->acquire(), $second->acquireRead(), $writer->acquire()], [true, false, false]);
  expect($client->ttl($key) <= HOUR + 1, true);
  $first->refresh(3 * HOUR);
  expect($client->ttl($key) > 2 * HOUR, true);
  expect([$first->isAcquired(), $second->isAcquired()], [true, false]);
  $first->release();
  expect($client->exists($key), 0);
}

function lock($key) {
  global $held;
  $attempt = new_lock($key);
  if (!$attempt->acquire()) return '0';
  $held[$key] = $attempt;
  return '1';
}

// `release` does not tell whether the lock was still held.
function unlock($key) {
  global $held;
  if (!$held[$key]->isAcquired()) return '0';
  $held[$key]->release();
  return '1';
}

// Symfony wraps the error of the server in exceptions of its own.
function with_cause($request) {
  return function (...$words) use ($request) {
    try {
      return $request(...$words);
    } catch (Exception $error) {
      while ($error->getPrevious()) $error = $error->getPrevious();
      throw $error;
    }
  };
}

serve(['check' => with_cause('check'), 'lock' => with_cause('lock'), 'unlock' => with_cause('unlock')]);
