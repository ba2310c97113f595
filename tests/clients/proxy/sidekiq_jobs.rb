# A producer or a worker of Sidekiq with default settings: `sidekiq_jobs.rb produce|work HOST PORT`. See ci/lib/proxy/queues.py.

require "sidekiq"

class Work
  include Sidekiq::Worker

  def perform(number)
    $stdout.write("done #{number}\n")
  end
end

$stdout.sync = true
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: :warn)
# Sidekiq 6.4 calls the redis gem in ways that the gem's later versions warn of.
Redis.silence_deprecations = true

# The worker loads this file again, for its class.
if $PROGRAM_NAME == __FILE__
  role, host, port = ARGV
  ENV["REDIS_URL"] = "redis://#{host}:#{port}/3"
  exec("sidekiq", "--require", File.expand_path(__FILE__), "--environment", "production") if role == "work"
  $stdin.each_line do |line|
    Work.perform_async(line.to_i)
    puts "accepted #{line.to_i}"
  end
end
