# The loop of the programs for redis-rb. ../programs.py describes the requests.

def expect(actual, expected)
  raise "#{actual.inspect} is not #{expected.inspect}" unless actual == expected
end

def serve(requests)
  $stdout.sync = true
  $stdin.each_line do |line|
    name, *arguments = line.split
    puts "ok #{[requests[name].call(*arguments)].flatten.map { |value| value || '-' }.join(' ')}"
  rescue StandardError => e
    puts "error #{e.inspect}"
  end
end
