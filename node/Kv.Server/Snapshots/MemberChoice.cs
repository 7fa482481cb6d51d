using Kv.Server.Cli;

namespace Kv.Server.Snapshots;

/// <summary>Ranks a cluster's members as snapshot sources. A source must be up to date and must not be a learner.
/// Followers are preferred, because the leader is busier.</summary>
internal sealed class MemberChoice : IDisposable
{
    private readonly AskedMember[] _members;

    private MemberChoice(AskedMember[] members, AskedMember[] fit)
    {
        _members = members;
        Fit = fit;
    }

    /// <summary>The suitable members, best first. Never empty.</summary>
    public IReadOnlyList<AskedMember> Fit { get; }

    /// <exception cref="CommandFailedException">No member is suitable, or the members belong to different clusters.
    /// </exception>
    public static async Task<MemberChoice> AskAsync(TakeOptions options, CancellationToken stop)
    {
        AskedMember[] members =
        [
            .. (await Task.WhenAll(options.Endpoints.Select(each => AskedMember.AskAsync(each, options, stop))))
                .OfType<AskedMember>(),
        ];
        try
        {
            return new MemberChoice(members, Choose(members, options));
        }
        catch (CommandFailedException)
        {
            foreach (AskedMember member in members)
                member.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (AskedMember member in _members)
            member.Dispose();
    }

    private static AskedMember[] Choose(AskedMember[] members, TakeOptions options)
    {
        if (members.Length == 0)
        {
            throw new CommandFailedException(
                $"no member responded at {string.Join(',', options.Endpoints)}; check the endpoints and the TLS "
                + "settings");
        }

        ulong[] clusters = [.. members.Select(member => member.ClusterId).Distinct()];
        if (clusters.Length > 1)
        {
            throw new CommandFailedException(
                "the endpoints belong to different clusters, so no snapshot was taken; check --endpoints");
        }

        if (options.ClusterId != 0 && options.ClusterId != clusters[0])
        {
            throw new CommandFailedException(
                $"the endpoints belong to cluster {clusters[0]:x}, but --cluster-id is {options.ClusterId:x}");
        }

        ulong furthest = members.Max(member => member.RaftIndex);
        AskedMember[] fit =
        [
            .. members.Where(member => member.FaultFor(furthest) is null)
                .OrderBy(member => member.IsLeader)
                .ThenByDescending(member => member.AppliedIndex),
        ];
        if (fit.Length > 0)
            return fit;
        IEnumerable<string> faults =
            members.Select(member => $"{member.Endpoint} {member.FaultFor(furthest)}");
        throw new CommandFailedException($"no member can provide a snapshot: {string.Join("; ", faults)}");
    }
}
