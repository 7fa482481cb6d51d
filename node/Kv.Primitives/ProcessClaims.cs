namespace Kv.Primitives;

/// <summary>Decides which process is accepted as a given peer. A copy of a data directory has the member's ID, but not
/// its later votes and acknowledgements, so Raft loses writes if it accepts messages from both. Each process therefore
/// sends a random process ID, and only the process that answers at the member's peer URL is accepted.
/// <para>This class does no I/O and is not thread-safe. The caller queries the peer URL and the other
/// members.</para></summary>
public sealed class ProcessClaims
{
    /// <summary>The process ID of etcd and of older kv-node releases, which send none.</summary>
    public const string Anonymous = "";

    private string? _replaced;
    private bool _isAssumed;
    private int _streams;

    /// <summary>The process that is admitted, or null if there is none yet.</summary>
    public string? Current { get; private set; }

    /// <summary>The process that this member reports when other members ask; null if it was only assumed.</summary>
    public string? Confirmed => _isAssumed ? null : Current;

    /// <summary>Whether the current process has a stream to this member. It is then alive, and keeps the ID even if the
    /// peer URL leads to another process by now.</summary>
    public bool IsLive => _streams > 0;

    /// <summary>Records the process that answered at the member's peer URL. Returns false if another is live.</summary>
    public bool TryConfirm(string process) => TrySet(process, isAssumed: false);

    /// <summary>Like <see cref="TryConfirm"/>, for the answer to a stream request. If it returns true, call
    /// <see cref="CloseStream"/> when the stream ends.</summary>
    public bool TryOpenStream(string process)
    {
        if (!TryConfirm(process))
            return false;
        _streams++;
        return true;
    }

    public void CloseStream() => _streams--;

    /// <summary>Decides whether to admit a process when the member's peer URL does not answer. The member may be down,
    /// in which case the process is a copy, or it may be unreachable only from here.</summary>
    /// <param name="witnesses">The answers of the other members that could be reached.</param>
    /// <param name="isListed">Whether the member is in the local member list.</param>
    public bool TryInfer(string process, IReadOnlyList<ProcessWitness> witnesses, bool isListed)
    {
        if (process == Anonymous && (HasId(Confirmed) || witnesses.Any(witness => HasId(witness.Confirmed))))
            return false;
        if (witnesses.Any(witness => witness.Confirmed == process))
            return process != _replaced && TrySet(process, isAssumed: false);
        if (Confirmed is not null || witnesses.Any(witness => witness.Confirmed is not null))
            return false;

        // A member that missed the addition of its leader has no URL to ask, and could otherwise never catch up.
        bool isUnheardOf = !isListed && !witnesses.Any(witness => witness.ListsMember);

        // An etcd member confirms no process ID, and accepts this process anyway.
        bool isAmongEtcd = process == Anonymous && witnesses.Any(witness => witness.IsAnonymous);
        return (isUnheardOf || isAmongEtcd) && TrySet(process, isAssumed: true);
    }

    private static bool HasId(string? process) => !string.IsNullOrEmpty(process);

    private bool TrySet(string process, bool isAssumed)
    {
        if (process != Current)
        {
            if (IsLive)
                return false;
            _replaced = Confirmed ?? _replaced;
            Current = process;
        }

        _isAssumed = isAssumed;
        return true;
    }
}

/// <summary>What a third member knows about the member whose ID is claimed.</summary>
/// <param name="Confirmed">Its <see cref="ProcessClaims.Confirmed"/> for that member.</param>
/// <param name="ListsMember">Whether that member is in its member list.</param>
/// <param name="IsAnonymous">Whether the witness itself has no process ID.</param>
public readonly record struct ProcessWitness(string? Confirmed, bool ListsMember, bool IsAnonymous);
