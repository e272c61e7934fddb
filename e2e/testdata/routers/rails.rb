# frozen_string_literal: true

require 'action_controller'

# Rails' router, with handlers that name themselves in a header.
ROUTES = ActionDispatch::Routing::RouteSet.new
ROUTES.draw do
  handler = ->(name) { ->(_env) { [200, { 'x-handler' => name }, []] } }
  post '/login', to: handler['login']
  get '/search', to: handler['search']
  get '/users/:id', to: handler['user']
  get '/health', to: handler['health']
end
