<?php
// PHP's sessions in phpredis, with locking. A key is the id of a session.
require __DIR__ . '/serve.php';

ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://127.0.0.1:$argv[1]");
ini_set('redis.session.locking_enabled', '1');
// A lock whose outcome is unknown may remain. The next request waits for its end.
ini_set('redis.session.lock_expire', '10');
ini_set('redis.session.lock_retries', '-1');
ini_set('redis.session.lock_wait_time', '50000');

function in_session($id, $action) {
  session_id($id);
  try {
    expect(session_start(), true);
    $result = $action();
    session_write_close();
    return $result;
  } finally {
    // After an exception the session is still open.
    session_abort();
  }
}

function check() {
  global $argv;
  $client = new Redis();
  $client->connect('127.0.0.1', (int)$argv[1]);
  $is_locked = fn() => $client->exists('PHPREDIS_SESSION:check_LOCK');
  expect([in_session('check', $is_locked), $is_locked()], [1, 0]);
  in_session('check', fn() => $_SESSION['user'] = 'anna');
  expect($client->ttl('PHPREDIS_SESSION:check') > 0, true);
  in_session('check', 'session_destroy');
  expect($client->exists('PHPREDIS_SESSION:check'), 0);
}

serve([
  'check' => 'check',
  'get' => fn($id) => in_session($id, fn() => $_SESSION['value'] ?? false),
  'set' => fn($id, $value) => in_session($id, fn() => $_SESSION['value'] = $value),
]);
