namespace Kv.Raft;

internal enum VoteResult
{
    Pending,
    Won,
    Lost,
}

/// <summary>Computes majority decisions. During joint consensus, a decision needs a majority of both voter sets (Raft
/// §6).</summary>
internal sealed class Quorum(Progress[] voters, Progress[] votersOutgoing)
{
    /// <summary>A membership change that would exceed this number of voters is rejected.</summary>
    public const int VotersMax = 64;

    public bool IsJoint => votersOutgoing.Length > 0;

    /// <summary>Whether <paramref name="self"/> is the only voter.</summary>
    public bool IsOnly(NodeId self) => !IsJoint && voters.Length == 1 && voters[0].Id == self;

    /// <summary>Whether two different voters are a majority. During joint consensus, the answer is always no.</summary>
    public bool IsMajority(NodeId one, NodeId other)
    {
        if (IsJoint || one == other)
            return false;

        return IsVoter(one) && IsVoter(other) && voters.Length <= 3;
    }

    /// <summary>The highest number that a majority has reached.</summary>
    public ulong Agreed(Func<Progress, ulong> reached) =>
        Math.Min(Agreed(voters, reached), Agreed(votersOutgoing, reached));

    public VoteResult Count(Func<Progress, bool?> vote)
    {
        VoteResult result = Count(voters, vote);
        VoteResult outgoing = Count(votersOutgoing, vote);
        if (result == VoteResult.Lost || outgoing == VoteResult.Lost)
            return VoteResult.Lost;

        return result == outgoing ? result : VoteResult.Pending;
    }

    private bool IsVoter(NodeId id)
    {
        foreach (Progress voter in voters)
        {
            if (voter.Id == id)
                return true;
        }

        return false;
    }

    private static ulong Agreed(Progress[] of, Func<Progress, ulong> reached)
    {
        if (of.Length == 0)
            return ulong.MaxValue; // an empty set must not limit the result

        Span<ulong> numbers = stackalloc ulong[VotersMax];
        numbers = numbers[..of.Length];
        for (int i = 0; i < of.Length; i++)
            numbers[i] = reached(of[i]);
        numbers.Sort();
        return numbers[(of.Length - 1) / 2];
    }

    private static VoteResult Count(Progress[] of, Func<Progress, bool?> vote)
    {
        int granted = 0;
        int refused = 0;
        foreach (Progress voter in of)
        {
            bool? cast = vote(voter);
            granted += cast == true ? 1 : 0;
            refused += cast == false ? 1 : 0;
        }

        int majority = (of.Length / 2) + 1;
        if (of.Length == 0 || granted >= majority)
            return VoteResult.Won;

        return refused > of.Length - majority ? VoteResult.Lost : VoteResult.Pending;
    }
}
