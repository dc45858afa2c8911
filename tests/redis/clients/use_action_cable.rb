# Two ActionCable servers on two nodes. The first one broadcasts, and the second one has a stream.
require 'logger'
require 'active_support/all'
require 'action_cable'

def server_at(port)
  config = ActionCable::Server::Configuration.new
  config.cable = { adapter: 'redis', url: "redis://127.0.0.1:#{port}", timeout: 60 }.with_indifferent_access
  config.logger = Logger.new(nil)
  ActionCable::Server::Base.new(config: config)
end

SENDER = server_at(ARGV[0])
RECEIVER = server_at(ENV.fetch('OTHER_PORT'))
RECEIVED = Queue.new

def check
  confirmed = Queue.new
  RECEIVER.pubsub.subscribe('chat', ->(json) { RECEIVED << JSON.parse(json) }, -> { confirmed << true })
  confirmed.pop
end

def receive(last)
  texts = [RECEIVED.pop]
  texts << RECEIVED.pop until texts.last == last
  texts
end

REQUESTS = {
  'check' => -> { check },
  'send' => ->(text) { SENDER.broadcast('chat', text) },
  'receive' => ->(last) { receive(last) }
}.freeze

$stdout.sync = true
$stdin.each_line do |line|
  name, *arguments = line.split
  puts "ok #{[REQUESTS[name].call(*arguments)].flatten.join(' ')}"
rescue StandardError => e
  puts "error #{e.inspect}"
end
