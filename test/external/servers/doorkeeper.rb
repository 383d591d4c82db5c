# Doorkeeper with OpenID Connect in a Rails application, as its generators set it up.
# Arguments: its address for others, its port, and an empty folder.

require "action_controller/railtie"
require "active_record/railtie"
require "doorkeeper/openid_connect"
require "rack/handler/webrick"

origin, port, folder = ARGV
ENV["DATABASE_URL"] = "sqlite3:#{folder}/store.sqlite"

class Application < Rails::Application
  config.eager_load = false
  config.hosts.clear
  config.logger = Logger.new($stdout, level: :warn)
  config.secret_key_base = "only for tests"
end

# Always logged in.
PERSON = Struct.new(:id).new(1)

Doorkeeper.configure do
  orm :active_record
  resource_owner_authenticator { PERSON }
  default_scopes :read
  optional_scopes :write
  use_refresh_token
  force_ssl_in_redirect_uri false
end

Doorkeeper::OpenidConnect.configure do
  issuer origin
  signing_key OpenSSL::PKey::RSA.new(2048).to_pem
  resource_owner_from_access_token { PERSON }
  auth_time_from_resource_owner { Time.now }
  subject { |person| person.id }
end

Application.config.root = folder
Application.initialize!

class ApiController < ActionController::API
  before_action :doorkeeper_authorize!

  def show
    render plain: doorkeeper_token.scopes.to_s
  end
end

Application.routes.draw do
  use_doorkeeper
  use_doorkeeper_openid_connect
  get "api", to: "api#show"
end

# What the templates of the generators are filled in with.
migration_version = "[6.1]"
templates = $LOAD_PATH.flat_map { |path| Dir["#{path}/generators/doorkeeper/{,openid_connect/}templates"] }
%w[migration enable_pkce_migration].each do |name|
  Dir[*templates.map { |path| "#{path}/#{name}.rb.erb" }].each { |path| eval ERB.new(File.read(path)).result(binding) }
end
[CreateDoorkeeperTables, EnablePkce, CreateDoorkeeperOpenidConnectTables].each { |one| one.migrate(:up) }

Doorkeeper::Application.create!(
  name: "quorate", uid: "quorate", confidential: false, redirect_uri: "http://127.0.0.1/callback", scopes: "read write"
)
Rack::Handler::WEBrick.run(Application, Host: "127.0.0.1", Port: port)
