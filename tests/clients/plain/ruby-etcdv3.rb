# Leaves everything to Ruby's etcdv3. See ../README.md.
require 'etcdv3'

$stdout.sync = true
name, *hosts = ARGV
endpoints = hosts.map { |host| "http://#{host}" }.join(',')
log_in = ->(user) { Etcdv3.new(endpoints: endpoints, user: user, password: 'secret', command_timeout: 600) }
ranges = { '/other/' => '/other0', '/events/' => '/events0' }

root = log_in.call('root')
root.role_add(name)
ranges.each { |prefix, range_end| root.role_grant_permission(name, :read, prefix, range_end: range_end) }
root.user_add(name, 'secret')
root.user_grant_role(name, name)
$stdout.write("set up\n")

threads = ranges.map do |prefix, range_end|
  Thread.new do
    log_in.call(name).watch(prefix, range_end: range_end, start_revision: 1) do |events|
      events.each { |event| $stdout.write("#{event.kv.key}\n") }
    end
    $stdout.write("the watch of #{prefix} returned in silence\n")
  rescue StandardError => e
    $stdout.write("error #{prefix} #{e.message}\n")
  end
end
threads.each(&:join)
