dht_base_sources = files(
  'assert.cc',
  'closable_scheduler.cc',
  'crc32c.cc',
  'fork_guard.cc',
  'glob_pattern.cc',
  'handler_scope.cc',
  'mutex.cc',
  'shared_buffer.cc',
  'task.cc',
  'wake_batch.cc',
)
