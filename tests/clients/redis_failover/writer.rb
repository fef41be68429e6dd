# Sidekiq's connection pool as a client of failover_test.py.
require "sidekiq"

_, addresses, key = ARGV
sentinels = addresses.split(",").map { |address| {host: address.split(":")[0], port: address.split(":")[1].to_i} }
Sidekiq.redis = {url: "redis://mymaster", sentinels: sentinels, role: :master}
Redis.silence_deprecations = true
$stdout.sync = true
0.step do |number|
  begin
    Sidekiq.redis { |redis| redis.rpush(key, number) }
    puts number
  rescue Redis::BaseError => error
    warn "#{key} #{error}"
  end
  sleep 0.02
end
