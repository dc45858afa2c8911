# Real job queue libraries, while the primary of their queue is killed.
jobs_test = {'env': harness_env, 'workdir': meson.project_source_root(), 'timeout': 300}
jobs_command = ['-B', files('kill_primary.py'), dhtd_exe]

foreach library : ['bee_queue', 'bullmq']
  test('jobs_' + library, system_python, args: [jobs_command, library], suite: 'redis', kwargs: jobs_test)
endforeach

# The interpreters of other tests must not cost the surviving nodes their leases.
foreach library : ['arq', 'bee_queue', 'bullmq', 'celery', 'laravel', 'messenger', 'rq', 'sidekiq']
  test('jobs_on_disk_' + library, system_python, args: [jobs_command, library, '--disk'], suite: 'redis_long',
       is_parallel: false, kwargs: jobs_test)
endforeach
