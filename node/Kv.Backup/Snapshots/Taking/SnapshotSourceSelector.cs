using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Ranks a cluster's members as snapshot sources. A source must be up to date and must not be a learner.
/// Followers are preferred, because the leader is busier.</summary>
internal sealed class SnapshotSourceSelector : IDisposable
{
    private readonly SnapshotSourceMember[] _members;

    private SnapshotSourceSelector(SnapshotSourceMember[] members, SnapshotSourceMember[] fit)
    {
        _members = members;
        Fit = fit;
    }

    /// <summary>The suitable members, best first. Never empty.</summary>
    public IReadOnlyList<SnapshotSourceMember> Fit { get; }

    /// <exception cref="CommandFailedException">No member is suitable, or the members belong to different clusters.
    /// </exception>
    public static async Task<SnapshotSourceSelector> AskAsync(TakeOptions options, CancellationToken cancellationToken)
    {
        var timeouts = new Queue<TimeSpan>(options.AnswerTimeouts);
        while (true)
        {
            TimeSpan timeout = timeouts.Dequeue();
            SnapshotSourceMember.Answer[] answers = await Task.WhenAll(options.Endpoints
                .Select(each => SnapshotSourceMember.AskAsync(each, options, timeout, cancellationToken)));
            SnapshotSourceMember[] members = [.. answers.Select(each => each.Member).OfType<SnapshotSourceMember>()];
            try
            {
                if (members.Length == 0)
                    throw NoneResponded(options, answers);
                return new SnapshotSourceSelector(members, Choose(members, options));
            }
            catch (CommandFailedException)
            {
                foreach (SnapshotSourceMember member in members)
                    member.Dispose();
                if (timeouts.Count == 0 || !answers.Any(each => each.HasTimedOut))
                    throw;
                IEnumerable<Uri> silent = options.Endpoints.Where((_, index) => answers[index].HasTimedOut);
                await options.Log.WriteLineAsync(
                    $"waiting for a response from {string.Join(',', silent)}; a member without a quorum gives none",
                    CancellationToken.None);
            }
        }
    }

    public void Dispose()
    {
        foreach (SnapshotSourceMember member in _members)
            member.Dispose();
    }

    private static CommandFailedException NoneResponded(TakeOptions options, SnapshotSourceMember.Answer[] answers) =>
        new($"no member responded at {string.Join(',', options.Endpoints)}: "
            + string.Join("; ", answers.Select(each => each.Failure).Distinct()));

    private static SnapshotSourceMember[] Choose(SnapshotSourceMember[] members, TakeOptions options)
    {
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
        SnapshotSourceMember[] fit =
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
