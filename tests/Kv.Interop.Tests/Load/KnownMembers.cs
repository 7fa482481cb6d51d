using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Load;

/// <summary>The endpoints that load clients use. After an error a client tries the next member, as clientv3 does.
/// Errors are counted, and each must be on the list of allowed errors.</summary>
internal sealed class KnownMembers : IDisposable
{
    private const int NotFound = 5;
    private const int OutOfRange = 11;

    // Longer than a member's request timeout, which is 5 s plus two election timeouts.
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan RefusalsMax = TimeSpan.FromSeconds(30);

    // clientv3's retry delay.
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(25);

    private readonly ConcurrentDictionary<NodeProcess, ApiClient> _clients = new();
    private readonly ConcurrentDictionary<NodeProcess, bool> _leaving = new();
    private readonly ConcurrentDictionary<NodeProcess, bool> _gone = new();
    private readonly ConcurrentDictionary<string, int> _excused = new();
    private readonly ConcurrentDictionary<string, int> _failures = new();

    public KnownMembers(IEnumerable<NodeProcess> members)
    {
        foreach (NodeProcess member in members)
            Add(member);
    }

    /// <summary>The errors and their counts.</summary>
    public string Refusals => string.Join('\n', _failures.Select(each => $"FAILED {each.Value} x {each.Key}")
        .Concat(_excused.Select(each => $"{each.Value} x {each.Key}")));

    public void Add(NodeProcess member) => _clients.TryAdd(member, new ApiClient(member.Url));

    /// <summary>Marks a member as about to be removed. Clients keep using it until it stops responding.</summary>
    public void ExpectToLeave(NodeProcess member) => _leaving.TryAdd(member, true);

    /// <summary>Tries the members in turn until one responds. "Lease not found" and "compacted" errors are thrown
    /// without a retry.</summary>
    /// <param name="first">The index of the first member to try.</param>
    public async Task<T> AskAsync<T>(int first, string method, IMessage request)
        where T : IMessage<T>, new()
    {
        long start = Stopwatch.GetTimestamp();
        using var backoff = new PeriodicTimer(Backoff);
        for (int attempt = first; ; attempt++)
        {
            NodeProcess member = Pick(attempt);
            try
            {
                return await _clients[member].CallAsync<T>(method, request).WaitAsync(AnswerMax);
            }
            catch (Exception fault) when (fault is ApiException { Code: not (NotFound or OutOfRange) }
                or HttpRequestException or IOException or TimeoutException or OperationCanceledException)
            {
                Judge(member, method, fault);
            }

            if (Stopwatch.GetElapsedTime(start) > RefusalsMax)
                throw new TimeoutException($"nobody answered {method} within {RefusalsMax}: {Refusals}");
            await backoff.WaitForNextTickAsync();
        }
    }

    /// <summary>Picks a remaining member by its index in name order.</summary>
    public NodeProcess Pick(int number)
    {
        NodeProcess[] there = [.. _clients.Keys.Where(member => !_gone.ContainsKey(member))
            .OrderBy(member => member.Settings.Name, StringComparer.Ordinal)];
        return there[number % there.Length];
    }

    /// <summary>Records a request error as either allowed or a failure.</summary>
    public void Judge(NodeProcess member, string method, Exception fault)
    {
        bool isExcused = AllowedErrors.Cover(member.Program, fault, _leaving.ContainsKey(member));
        string line = $"{member.Settings.Name} ({member.Program}) {method}: {fault.Message}";
        (isExcused ? _excused : _failures).AddOrUpdate(line, 1, static (_, count) => count + 1);
        if (isExcused && fault is not ApiException { Code: >= 0 })
            _gone.TryAdd(member, true);
    }

    public void MustBeExcused() => Assert.True(_failures.IsEmpty, Refusals);

    public void Dispose()
    {
        foreach (ApiClient client in _clients.Values)
            client.Dispose();
    }
}
