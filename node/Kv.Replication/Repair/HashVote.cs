using Kv.Store;

namespace Kv.Replication;

/// <summary>One member's part in a comparison.</summary>
/// <param name="Hash">Null if the member did not answer, or not for the same history.</param>
/// <param name="IsCopy">See <see cref="MemberMarks.IsCopy"/>.</param>
public sealed record MemberHash(ulong Member, bool IsVoter, uint? Hash, bool IsCopy = false);

/// <summary>Decides what the members' hashes of one history prove. A member is wrong only if most voters agree on
/// another hash. Silent voters count against that majority, and so do copies, which may share the damage of their
/// source.</summary>
/// <param name="members">All members of the cluster.</param>
public sealed class HashVote(IReadOnlyList<MemberHash> members)
{
    // One member's word against another's proves nothing, even if only one of them votes.
    private const int WitnessesMin = 2;

    private readonly MemberHash[] _voters = [.. members.Where(static member => member.IsVoter)];

    public IReadOnlyList<MemberHash> Members => members;

    /// <summary>What was compared, for messages.</summary>
    public string Subject { get; init; } = "hash";

    public IEnumerable<MemberHash> Compared => members.Where(static member => member.Hash is not null);

    public bool HasDifference => Compared.Any(member => member.Hash != Compared.First().Hash);

    /// <summary>Whether all members were compared, and agree.</summary>
    public bool IsPassed => !HasDifference && members.All(static member => member.Hash is not null);

    /// <summary>The independent voters that agree and are a majority. Empty if there are none.</summary>
    public IReadOnlyList<MemberHash> Majority
    {
        get
        {
            MemberHash[] independent = Array.FindAll(_voters, static each => each is { Hash: not null, IsCopy: false });
            int needed = Math.Max(WitnessesMin, (_voters.Length / 2) + 1);
            return Array.FindAll(independent, voter => independent.Count(other => other.Hash == voter.Hash) >= needed);
        }
    }

    public IEnumerable<MemberHash> Outvoted =>
        Majority is [var right, ..] ? Compared.Where(member => member.Hash != right.Hash) : [];

    /// <summary>Whether a copied database can be trusted: the majority has its hash, or all voters do.</summary>
    public bool Confirms(ulong member) => HashOf(member) is { } hash
        && ((Majority is [var right, ..] && right.Hash == hash) || _voters.All(voter => voter.Hash == hash));

    /// <summary>Whether a learner may be promoted. Two matching voters suffice if no voter disagrees, because at least
    /// one of them is not the source of the learner's file.</summary>
    public bool Admits(ulong learner) => Confirms(learner) || (HashOf(learner) is { } hash
        && _voters.All(voter => voter.Hash is null || voter.Hash == hash)
        && _voters.Count(voter => voter.Hash == hash) >= WitnessesMin);

    /// <summary>Each member's hash, as text for logs and the status.</summary>
    public string Describe() => string.Join(", ", members.Select(static member =>
        $"{MemberIds.ToText(member.Member)}={(member.Hash is { } hash ? $"{hash}" : "unknown")}"
        + (member.IsCopy ? " (a copy)" : "")));

    private uint? HashOf(ulong id) => members.FirstOrDefault(member => member.Member == id)?.Hash;
}
