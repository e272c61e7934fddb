# frozen_string_literal: true

# A Rack application that asks Murmurate before each request. See docs/guides/other-languages.md.

require 'json'
require 'net/http'

# Rack middleware that enforces the policies of a Murmurate node.
class RateLimit
  NODE = URI('http://127.0.0.1:7380/v1/admit')
  HEADERS = { 'Content-Type' => 'application/json', 'X-Murmurate-Timeout-Ms' => '2000' }.freeze

  def initialize(app)
    @app = app
  end

  def call(env)
    answer = admit(describe(Rack::Request.new(env)))
    return @app.call(env) unless answer # no node answered: fail open

    limit_headers = answer['headers'].to_h.transform_keys(&:downcase)
    return [answer['status'], limit_headers, [answer['body']]] unless answer['allowed']

    sleep(answer['delay_ms'] / 1000.0)
    status, headers, body = @app.call(env)
    [status, limit_headers.merge(headers), body]
  end

  private

  def admit(request)
    response = Net::HTTP.start(NODE.host, NODE.port, open_timeout: 2, read_timeout: 2) do |http|
      http.post(NODE.path, JSON.generate(request: request), HEADERS)
    end
    raise "Murmurate refused the call: #{response.body}" unless response.code == '200'

    JSON.parse(response.body)
  rescue SystemCallError, SocketError, IOError, Timeout::Error => e
    warn "Murmurate did not answer: #{e.message}"
    nil
  end

  def describe(request)
    {
      method: request.request_method,
      host: latin1(request.get_header('HTTP_HOST')),
      **paths(latin1(request.path)),
      query: latin1(request.query_string),
      peer: request.get_header('REMOTE_ADDR'),
      headers: header_lines(request.env),
      body: false
    }
  end

  # Rails routes /users/7.json as /users/7. A node leaves what follows a semicolon out of keys,
  # and does not let such a path use the exemption of another.
  def paths(path)
    return { path: path } unless defined?(ActionDispatch)

    { path: path, app_path: path.sub(%r{(?<!/)\.([^/.]+)/*\z}, ';\1') }
  end

  def header_lines(env)
    headers = env.select { |name, _| name.start_with?('HTTP_') || name == 'CONTENT_TYPE' }
    headers.map { |name, value| [latin1(name.delete_prefix('HTTP_').tr('_', '-')), latin1(value)] }
  end

  def latin1(text)
    text.to_s.encode('UTF-8', 'ISO-8859-1')
  end
end

use RateLimit
run ->(_env) { [200, { 'content-type' => 'text/plain' }, ["ok\n"]] }
