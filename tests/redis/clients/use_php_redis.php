<?php
// phpredis with pipelines and transactions.
require __DIR__ . '/serve.php';

$client = new Redis();
$client->connect('127.0.0.1', (int)$argv[1]);

// phpredis throws only some errors. For the others it returns false.
function checked($result) {
  global $client;
  $error = $client->getLastError();
  if ($error !== null) throw new Exception($error);
  return $result;
}

function client() {
  global $client;
  $client->clearLastError();
  return $client;
}

function check() {
  expect(client()->set('php:count', 1, ['nx', 'ex' => 3600]), true);
  expect(client()->pipeline()->incr('php:count')->get('php:count')->get('php:absent')->exec(), [2, '2', false]);
  expect(client()->keys('php:*'), ['php:count']);
  expect(client()->del('php:count', 'php:absent'), 1);
}

// The commands of Laravel's putMany.
function set_many($value, ...$keys) {
  $transaction = client()->multi();
  foreach ($keys as $key) $transaction->setex($key, 3600, $value);
  expect(checked($transaction->exec()), array_fill(0, count($keys), true));
}

serve([
  'check' => 'check',
  'get' => fn($key) => checked(client()->get($key)),
  'set' => fn($key, $value) => checked(client()->set($key, $value)),
  'get_many' => fn(...$keys) => checked(client()->mget($keys)),
  'set_many' => 'set_many',
  'incr' => fn($key) => checked(client()->incr($key)),
]);
