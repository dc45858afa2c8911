<?php
// The loop of the PHP programs. ../programs.py describes the requests.

function expect($actual, $expected) {
  if ($actual !== $expected) throw new Exception(json_encode($actual) . ' is not ' . json_encode($expected));
}

// A warning counts as an error, but does not interrupt the request.
function serve(array $requests) {
  set_error_handler(function ($level, $message) use (&$errors) { $errors[] = $message; });
  while ($line = fgets(STDIN)) {
    $words = explode(' ', trim($line));
    $errors = [];
    try {
      $values = array_map(fn($value) => $value === '0' ? $value : ($value ?: '-'), (array)$requests[$words[0]](...array_slice($words, 1)));
    } catch (Exception $error) {
      $errors[] = $error->getMessage();
    }
    // Not echo: PHP starts no session after output.
    fwrite(STDOUT, ($errors ? 'error ' . json_encode($errors) : 'ok ' . implode(' ', $values)) . "\n");
  }
}
