# Sidekiq. Its own command runs the worker, and loads this file.
require "sidekiq"

ENV["REDIS_URL"] = "redis://127.0.0.1:#{ENV["PORT"]}/0"
$stdout.sync = true

class SendMail
  include Sidekiq::Job
  def perform(number) = puts("ran #{number}.")
end

case ARGV[0]
when "work"
  exec("sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "4")
when "enqueue"
  $stdin.each_line do |line|
    number, delay = line.split.map(&:to_i)
    SendMail.perform_in(delay, number)
    puts "queued #{number}."
  end
end
