# redis-rb through Sentinel, on database 1.
require 'redis'
require_relative 'serve'

sentinels = [ARGV[0], ENV.fetch('OTHER_PORT')].map { |port| { host: '127.0.0.1', port: port.to_i } }
client = Redis.new(url: 'redis://mymaster/1', sentinels: sentinels, role: :master, timeout: 60)

serve(
  'check' => -> { expect(client.call('ROLE')[0], 'master') },
  'get' => ->(key) { client.get(key) },
  'set' => ->(key, value) { client.set(key, value) },
  'get_many' => ->(*keys) { client.mget(*keys) },
  'set_many' => ->(value, *keys) { client.mset(*keys.flat_map { |key| [key, value] }) },
  'incr' => ->(key) { client.incr(key) },
  'node' => -> { [client.call('SENTINEL', 'MYID'), client.call('CLIENT', 'ID')] }
)
