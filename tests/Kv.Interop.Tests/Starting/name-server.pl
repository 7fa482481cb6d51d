# Answers SRV queries for NAME on 127.0.0.1:53, and all others with "no such name":  name-server.pl NAME HOST:PORT...
use strict;
use IO::Socket::INET;

sub encode { join('', map { pack 'C/a', $_ } split /\./, shift) . "\0" }

my ($name, @targets) = @ARGV;
my $known = encode($name) . pack('nn', 33, 1);
my @records = map { my ($host, $port) = split /:/; pack 'nnnNn/a', 0xc00c, 33, 1, 60, pack('nnn', 0, 0, $port) . encode($host) } @targets;
my $socket = IO::Socket::INET->new(LocalAddr => '127.0.0.1:53', Proto => 'udp') or die $!;
syswrite STDOUT, "listening\n";
alarm 120;
while ($socket->recv(my $query, 512)) {
    my ($id, $question) = $query =~ /^(..).{10}([^\0]*\0.{4})/s;
    my @answers = $question eq $known ? @records : ();
    $socket->send(join '', $id, pack('n5', @answers ? 0x8580 : 0x8583, 1, scalar @answers, 0, 0), $question, @answers);
}
