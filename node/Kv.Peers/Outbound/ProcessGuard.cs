using Kv.Primitives;

namespace Kv.Peers.Outbound;

/// <summary>Applies <see cref="ProcessClaims"/> to the requests that claim one member's ID. It runs one lookup at a
/// time, and aborts the requests of a process that has been replaced. <c>ProcessGate</c> describes the protocol.
/// </summary>
internal sealed class ProcessGuard(TimeProvider time)
{
    public const string OtherIsLive = "another process with this member ID is connected";

    private const int RefusalsMax = 16;

    // A refused process keeps dialling. For this long, it gets the same answer without a new lookup.
    private static readonly TimeSpan RefusalLifetime = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly ProcessClaims _claims = new();
    private readonly HashSet<Action> _aborts = [];
    private readonly Dictionary<string, (long At, string Cause)> _refusals = [];
    private Task<string?> _lookup = Task.FromResult<string?>(null);

    /// <inheritdoc cref="ProcessClaims.Confirmed"/>
    public string? Confirmed
    {
        get
        {
            lock (_lock)
                return _claims.Confirmed;
        }
    }

    /// <summary>Returns null if the request is admitted, otherwise the cause. An admitted request must call
    /// <see cref="Leave"/> when it ends.</summary>
    /// <param name="abort">Aborts the request.</param>
    /// <param name="lookUp">Finds out which process is the member, and records the result in this guard. Returns null
    /// if it is <paramref name="process"/>, otherwise the reason for the refusal.</param>
    public async ValueTask<string?> EnterAsync(
        string process, Action abort, Func<Task<string?>> lookUp, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task<string?> lookup;
            bool isOwn;
            lock (_lock)
            {
                if (process == _claims.Current)
                {
                    _aborts.Add(abort);
                    return null;
                }

                if (FindRefusal(process) is { } known)
                    return known;

                // A lookup that is already running may have begun before this process listened, so only a lookup that
                // this request started can refuse it.
                isOwn = _lookup.IsCompleted;
                if (isOwn)
                    _lookup = Task.Run(() => LookUpAsync(process, lookUp), CancellationToken.None);
                lookup = _lookup;
            }

            if (await lookup.WaitAsync(cancellationToken) is { } cause && isOwn)
                return cause;
        }
    }

    public void Leave(Action abort)
    {
        lock (_lock)
            _aborts.Remove(abort);
    }

    /// <inheritdoc cref="ProcessClaims.TryConfirm"/>
    public bool TryConfirm(string process) => TryChange(claims => claims.TryConfirm(process));

    /// <inheritdoc cref="ProcessClaims.TryOpenStream"/>
    public bool TryOpenStream(string process) => TryChange(claims => claims.TryOpenStream(process));

    /// <inheritdoc cref="ProcessClaims.TryInfer"/>
    public bool TryInfer(string process, IReadOnlyList<ProcessWitness> witnesses, bool isListed) =>
        TryChange(claims => claims.TryInfer(process, witnesses, isListed));

    public void CloseStream()
    {
        lock (_lock)
            _claims.CloseStream();
    }

    private string? FindRefusal(string process)
    {
        if (_claims.IsLive)
            return OtherIsLive;
        return _refusals.TryGetValue(process, out var refusal) && time.GetElapsedTime(refusal.At) < RefusalLifetime
            ? refusal.Cause
            : null;
    }

    private async Task<string?> LookUpAsync(string process, Func<Task<string?>> lookUp)
    {
        if (await lookUp() is not { } cause)
            return null;
        lock (_lock)
        {
            if (process == _claims.Current)
                return null; // a stream confirmed the process in the meantime
            if (_refusals.Count >= RefusalsMax)
                _refusals.Clear();
            _refusals[process] = (time.GetTimestamp(), cause);
            return cause;
        }
    }

    private bool TryChange(Func<ProcessClaims, bool> change)
    {
        Action[] replaced;
        lock (_lock)
        {
            string? before = _claims.Current;
            if (!change(_claims))
                return false;
            if (_claims.Current == before)
                return true;
            replaced = [.. _aborts];
            _aborts.Clear();
        }

        foreach (Action abort in replaced)
            abort();
        return true;
    }
}
