using System.Net;
using System.Net.Sockets;

namespace Kv.Peers.Outbound;

/// <summary>Resolves the host names of peers. Every connection queries DNS again, so a moved peer is found at once. But
/// a lookup can outlast the dial timeout: it takes 5 seconds if the first name server is down. Such a lookup continues
/// in the background, and later connections use its result for as long as lookups are slow.</summary>
/// <param name="resolve">Blocks until it has the addresses, or throws <see cref="SocketException"/>.</param>
internal sealed class AddressCache(Func<string, IPAddress[]> resolve, TimeProvider time)
{
    private const int HostsMax = 256;

    private static readonly TimeSpan SlowLookup = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan AnswerLifetime = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (Task<Answer> Latest, Answer? Previous)> _hosts = [];

    public static AddressCache Shared { get; } = new(Dns.GetHostAddresses, TimeProvider.System);

    /// <exception cref="SocketException">The name has no address.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        (Task<Answer> lookup, Answer? answer) = Begin(host);
        if (answer is null || time.GetElapsedTime(answer.At) > AnswerLifetime)
        {
            answer = await lookup.WaitAsync(cancellationToken);
        }
        else
        {
            await ((Task)lookup.WaitAsync(SlowLookup, time, cancellationToken))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            answer = lookup.IsCompleted ? await lookup : answer;
        }

        return answer.Addresses.Length > 0 ? answer.Addresses : throw new SocketException((int)answer.Error);
    }

    private (Task<Answer> Latest, Answer? Previous) Begin(string host)
    {
        lock (_lock)
        {
            if (_hosts.TryGetValue(host, out var known) && !known.Latest.IsCompleted)
                return known;
            if (_hosts.Count >= HostsMax)
                _hosts.Clear();

            // The lookup blocks, so it gets its own thread. The thread pool has few threads, and they also serve
            // clients.
            Task<Answer> lookup = Task.Factory.StartNew(
                () => LookUp(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return _hosts[host] = (lookup, known.Latest is { IsCompletedSuccessfully: true } done ? done.Result : null);
        }
    }

    private Answer LookUp(string host)
    {
        try
        {
            return new Answer(resolve(host), SocketError.HostNotFound, time.GetTimestamp());
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            SocketError error = (fault as SocketException)?.SocketErrorCode ?? SocketError.HostNotFound;
            return new Answer([], error, time.GetTimestamp());
        }
    }

    /// <param name="Error">The cause, if there are no addresses.</param>
    private sealed record Answer(IPAddress[] Addresses, SocketError Error, long At);
}
