using System.Collections.Concurrent;

namespace Kv.Ctl.Connections;

/// <summary>Connects to all endpoints at once and keeps the first that responds, so a dead endpoint costs no time.
/// After a failure the endpoints race again, and those that have failed more often start later. With only
/// one endpoint there is no choice, so it is checked only after a failure.</summary>
internal sealed class MemberPicker(ClientSettings settings) : IDisposable
{
    private const int HandicapsMax = 4;
    private const int RetryStepsMax = 20;

    private static readonly TimeSpan Handicap = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryStep = TimeSpan.FromMilliseconds(50);

    private readonly MemberConnection[] _members =
        [.. settings.Endpoints.Select(endpoint => new MemberConnection(endpoint, settings))];

    private readonly ConcurrentDictionary<MemberConnection, int> _failureCounts = new();
    private MemberConnection? _current;

    /// <summary>Why no endpoint can be reached; empty while one is in use.</summary>
    public string ConnectionErrors => _current is { HasResponded: true } ? "" : string.Join(
        "; ", _members.Where(each => each.LastError is not null).Select(each => $"{each.Endpoint}: {each.LastError}"));

    public async Task<MemberConnection> PickAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _current) is { } current)
            return current;
        if (_members is [var only] && _failureCounts.IsEmpty)
            return _current = only;
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<MemberConnection> first = await Task.WhenAny(_members.Select(member => ReachAsync(member, race.Token)));
        await race.CancelAsync();
        return _current = await first;
    }

    public void OnFailed(MemberConnection member)
    {
        if (Interlocked.CompareExchange(ref _current, null, member) == member)
            _failureCounts.AddOrUpdate(member, 1, (_, count) => count + 1);
    }

    public void Dispose() => Array.ForEach(_members, member => member.Dispose());

    private async Task<MemberConnection> ReachAsync(MemberConnection member, CancellationToken cancellationToken)
    {
        int fewest = _members.Min(each => _failureCounts.GetValueOrDefault(each));
        int behind = _failureCounts.GetValueOrDefault(member) - fewest;
        await Task.Delay(Handicap * Math.Clamp(behind, 0, HandicapsMax), cancellationToken);
        for (int steps = 1; !await member.RespondsAsync(cancellationToken); steps = Math.Min(2 * steps, RetryStepsMax))
            await Task.Delay(RetryStep * steps, cancellationToken);
        return member;
    }
}
