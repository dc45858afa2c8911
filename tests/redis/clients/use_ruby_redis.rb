# redis-rb with pipelines and transactions.
require 'redis'
require_relative 'serve'

# After its default time-out of 5 s the client sends a write again.
CLIENT = Redis.new(host: '127.0.0.1', port: ARGV[0].to_i, timeout: 60)

def check
  expect(Array.new(2) { CLIENT.set('ruby:count', 1, nx: true, px: 3_600_000) }, [true, false])
  results = CLIENT.watch('ruby:count') do
    CLIENT.multi do |transaction|
      transaction.incrby('ruby:count', 2)
      transaction.expire('ruby:count', 1000)
    end
  end
  expect(results, [3, true])
  expect(CLIENT.scan_each(match: 'ruby:*', count: 1000).to_a, ['ruby:count'])
  expect(CLIENT.unlink('ruby:count'), 1)
end

REQUESTS = {
  'check' => -> { check },
  'get' => ->(key) { CLIENT.get(key) },
  'set' => ->(key, value) { CLIENT.set(key, value, ex: 3600) },
  'get_many' => ->(*keys) { CLIENT.mget(*keys) },
  'set_many' => ->(value, *keys) { CLIENT.pipelined { |pipeline| keys.each { |key| pipeline.set(key, value) } } },
  'incr' => ->(key) { CLIENT.incr(key) }
}.freeze

serve(REQUESTS)
