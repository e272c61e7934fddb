# frozen_string_literal: true

# Runs Rack::Attack for TestRedisLibraries. e2e/clients/redislibdrivers_test.go has the protocol.

require 'json'
require 'rack'
require 'rack/attack'
require 'redis'

Rack::Attack.cache.store = Redis.new(url: "redis://#{ARGV[0]}")
Rack::Attack.throttle('calls', limit: ->(r) { r.env['limit'] }, period: ->(r) { r.env['seconds'] }) { |r| r.env['key'] }
app = Rack::Attack.new(->(_env) { [200, {}, []] })

$stdout.sync = true
$stdin.each_line do |line|
  _library, key, limit, seconds, calls = line.split
  results = Array.new(calls.to_i) do
    app.call(Rack::MockRequest.env_for('/', 'key' => key, 'limit' => limit.to_i, 'seconds' => seconds.to_i))[0] == 200
  rescue Redis::BaseError => e
    e.inspect
  end
  puts JSON.generate(results)
end
