using Kv.Files;
using Kv.Files.Pages;
using Kv.Store;
using static Kv.Replication.CheckStep;
using static Kv.Replication.RepairStep;

namespace Kv.Replication;

/// <summary>What a member knows when its database does not open.</summary>
/// <param name="IsMarked">Whether only the mark of an earlier finding has kept the file from being opened.</param>
/// <param name="SourceCount">The number of peers' addresses that may be asked for a copy.</param>
/// <param name="EarlierCount">The number of repairs shortly before this one.</param>
/// <param name="IsOutvotedAgain">See <see cref="DatabaseRepair.IsOutvotedAgain"/>.</param>
public sealed record RepairCase(
    DamageKind Kind, bool IsMarked, int SourceCount, int EarlierCount = 0, bool IsOutvotedAgain = false);

/// <summary>Decides what a member does about its files, at a start and while it runs. It is a pure state machine in
/// the form of iterators: each yields a step, and continues with the result that the caller has put into it. The node
/// and the simulator only carry out the steps.</summary>
/// <remarks>A member whose hash differs from a peer's first checks its own rows. It then asks the suspects to check and
/// compare theirs: the outvoted members, or all if there is no majority. A member accepts being outvoted only after the
/// majority has passed its own checksums, because one fault can hit several members. A silent peer decides nothing. The
/// CORRUPT alarm stops all writes, so it is raised only if no member leaves, and a second comparison has the same
/// result.
/// <para>A member that leaves marks its file and restarts. The mark is only a suspicion, so the file is used again if
/// it passes its checks. Otherwise a peer's file replaces it. That copy may share the damage of its source, so it does
/// not count towards a majority until a comparison confirms it.</para>
/// <para>Unless its old file shows that the WAL has all applied entries, the member takes only a copy from after a
/// <see cref="RepairStep.Barrier"/>.</para></remarks>
public static class RepairProtocol
{
    // After this many repairs in a row, each further one starts after a pause that doubles, so that a bad disk does not
    // keep the peers busy.
    private const int PromptRepairs = 3;

    // A wrong row may have been used, so the peers get this many rounds before the member trusts its own file again.
    private const int PeerRounds = 3;

    // Failed reads delay a fetch by this many rounds (8 s), because the old file may prove that entries are lost.
    private const int EvidenceRounds = 5;

    // If no peer can help, failed reads are retried for this many rounds (76 s).
    private const int UnreadableRounds = 10;

    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(5);

    /// <summary>The files do not open. The last step is <see cref="Reopen"/> or <see cref="Refuse"/>.</summary>
    public static IEnumerable<RepairStep> AtStart(RepairCase found) =>
        Until(new Attempt(found).Run(), static step => step is Reopen or Refuse);

    /// <summary>A thread of a running member has failed. Damage can also surface as a broken invariant, so the rows are
    /// checked unless the exception has another known cause.</summary>
    public static IEnumerable<CheckStep> OnFault(Exception fault) =>
        DatabaseDamage.Behind(fault) is { Part: DamagedPart.Database } damage ? [new Leave(DatabaseDamage.Of(damage))]
        : fault is CorruptDataException or IOException or OutOfMemoryException ? []
        : CheckOwnRows();

    /// <summary>Whether the scrub's finding may be in rows that the member has in memory. It then calls
    /// <see cref="StoreParts.RestoreSettings"/> and checks its rows again. Any other finding is a fault.</summary>
    public static bool MayBeInSettings(CorruptDataException damage) => damage.Finding == PageFile.WrongRows;

    /// <summary>The members' hashes of the keys differ.</summary>
    public static IEnumerable<CheckStep> OnDifference(ulong self, HashVote vote) =>
        Until(CheckOwnRows().Concat(OnVote(self, vote)).Concat(Resolve(self, vote)), static step => step is Leave);

    /// <summary>A peer has found a difference. The member insists on its data unless it leaves.</summary>
    public static IEnumerable<CheckStep> OnAsked(ulong self, bool compares) =>
        Until(CheckOwnRows().Concat(compares ? CompareOwn(self) : []), static step => step is Leave);

    /// <summary>Judges only this member, and raises no alarm. That suits the comparison before it serves, and those of
    /// <see cref="AppliedStates"/>, which every member runs for itself.</summary>
    public static IEnumerable<CheckStep> OnVote(ulong self, HashVote vote)
    {
        if (vote.Outvoted.FirstOrDefault(member => member.Member == self) is not { } own)
            yield break;
        var ask = new Ask(vote.Majority, Compares: false);
        yield return ask;
        if (!ask.AllInsist)
            yield break;
        yield return new Leave(DatabaseDamage.Outvoted(
            $"{MemberIds.ToText(self)} found data inconsistency with peers: its {vote.Subject} is {own.Hash}, and most "
            + $"voters have {vote.Majority[0].Hash}",
            [.. vote.Majority.Select(static member => member.Member)]));
    }

    /// <summary>Whether a copied database may count towards a majority from now on. Peers without
    /// <see cref="AppliedStates"/> confirm it by the keys alone.</summary>
    public static bool ConfirmsCopy(ulong self, HashVote keys, HashVote states) =>
        keys.Confirms(self) && (!states.HasDifference || states.Confirms(self));

    /// <summary>Whether the other voters are a quorum, as a barrier needs.</summary>
    public static bool CanCommitWithout(ulong member, IReadOnlyList<ClusterMember> members) =>
        2 * members.Count(each => !each.IsLearner && each.Id != member) > members.Count(static each => !each.IsLearner);

    public static TimeSpan PauseAfter(int earlierCount) => earlierCount < PromptRepairs
        ? TimeSpan.Zero
        : Doubled(TimeSpan.FromSeconds(1), earlierCount - PromptRepairs, PauseMax);

    private static IEnumerable<CheckStep> CheckOwnRows()
    {
        var check = new CheckRows();
        yield return check;
        if (check.Damage is { } damage)
            yield return new Leave(damage);
    }

    private static IEnumerable<CheckStep> CompareOwn(ulong self)
    {
        var compare = new Compare();
        yield return compare;
        foreach (CheckStep step in compare.Vote is { } vote ? OnVote(self, vote) : [])
            yield return step;
    }

    private static IEnumerable<CheckStep> Resolve(ulong self, HashVote first)
    {
        IEnumerable<MemberHash> suspects = first.Majority.Count > 0 ? first.Outvoted : first.Compared;
        var ask = new Ask([.. suspects.Where(member => member.Member != self)], Compares: true);
        yield return ask;
        if (!ask.AllInsist)
            yield break;

        // A suspect may have repaired itself before it was asked.
        var again = new Compare();
        yield return again;
        if (again.Vote is { } second && second.Compared.SequenceEqual(first.Compared)
            && second.Outvoted.All(member => member.Member != self))
        {
            yield return new RaiseAlarm(second);
        }
    }

    private static IEnumerable<T> Until<T>(IEnumerable<T> steps, Func<T, bool> isLast)
    {
        foreach (T step in steps)
        {
            yield return step;
            if (isLast(step))
                yield break;
        }
    }

    private static TimeSpan Doubled(TimeSpan first, int times, TimeSpan most) =>
        TimeSpan.FromSeconds(Math.Min(first.TotalSeconds * Math.Pow(2, times), most.TotalSeconds));

    /// <summary>One repair, in rounds. Each round tries the peers and the member's own file.</summary>
    private sealed class Attempt(RepairCase found)
    {
        private readonly bool[] _hasRefused = new bool[found.SourceCount];

        // No check of its own can clear an outvoted file, or bring back entries.
        private bool _isOwnRuledOut =
            found is { Kind: DamageKind.Outvoted } or { Kind: DamageKind.Log, IsMarked: true };
        private RepairObstacle? _obstacle;
        private int _round;

        public IEnumerable<RepairStep> Run()
        {
            if (found.IsOutvotedAgain)
                yield return new Refuse(RepairObstacle.OutvotedBefore);
            if (PauseAfter(found.EarlierCount) is { Ticks: > 0 } pause)
                yield return new Wait(pause);
            bool isOwnFirst = found is { Kind: DamageKind.Disk, EarlierCount: < PromptRepairs }
                or { Kind: DamageKind.Log };
            for (; ; _round++)
            {
                foreach (RepairStep step in isOwnFirst ? TryOwnFile().Concat(TryPeers()) : TryPeers())
                    yield return step;
                bool isOwnDue = !isOwnFirst && (_obstacle is not null || _round >= PeerRounds);
                foreach (RepairStep step in isOwnDue ? TryOwnFile() : [])
                    yield return step;

                if (_obstacle is { } obstacle && (_isOwnRuledOut || _round >= UnreadableRounds))
                {
                    bool isUnreadable = !_isOwnRuledOut && obstacle != RepairObstacle.NoRoom;
                    yield return new Refuse(isUnreadable ? RepairObstacle.Unreadable : obstacle);
                }

                TimeSpan retry = Doubled(FirstRetry, _round, RetryMax);
                yield return new Wait(retry, IsOverdue: retry == RetryMax);
            }
        }

        private IEnumerable<RepairStep> TryOwnFile() =>
            _isOwnRuledOut ? [] : found.Kind == DamageKind.Log ? TryOwnLog() : TryOwnDatabase();

        private IEnumerable<RepairStep> TryOwnLog()
        {
            var keep = new KeepRestOfLog();
            yield return keep;
            _isOwnRuledOut = !keep.HadReadErrors;
            if (keep.Source is { } source)
                yield return new Reopen(source);
        }

        private IEnumerable<RepairStep> TryOwnDatabase()
        {
            var verify = new Verify();
            yield return verify;

            // Without a mark or a read error, the file has failed to open for a reason that these checks do not see.
            if (verify.Result == FileCondition.Sound && (found.IsMarked || found.Kind == DamageKind.Disk))
                yield return new Reopen(RepairSource.InPlace);
            RepairSource[] sources = verify.Result switch
            {
                FileCondition.Differs => [RepairSource.PageCache, RepairSource.Disk],
                FileCondition.Unreadable => [RepairSource.PageCache],
                _ => [],
            };
            _isOwnRuledOut = sources.Length == 0;
            foreach (RepairSource source in sources)
            {
                var rewrite = new Rewrite(source);
                yield return rewrite;
                if (rewrite.IsDone)
                    yield return new Reopen(source);
            }
        }

        private IEnumerable<RepairStep> TryPeers()
        {
            if (_obstacle is not null)
                yield break;

            var evidence = new FindLostEntries();
            yield return evidence;
            if (evidence.Result == LogEvidence.Unreadable && _round < EvidenceRounds)
                yield break;

            for (int source = 0; source < found.SourceCount && _obstacle is null; source++)
            {
                foreach (RepairStep step in _hasRefused[source] ? [] : TryPeer(source, evidence.Result))
                    yield return step;
            }

            if (Array.TrueForAll(_hasRefused, static each => each))
                _obstacle = evidence.Result == LogEvidence.Lost ? RepairObstacle.EntriesLost : RepairObstacle.NoSource;
        }

        private IEnumerable<RepairStep> TryPeer(int source, LogEvidence evidence)
        {
            if (evidence != LogEvidence.Whole)
            {
                var barrier = new RepairStep.Barrier(source);
                yield return barrier;

                // Where no barrier is possible, a WAL is trusted unless something speaks against it. The first round
                // gives the other peers their chance.
                _hasRefused[source] = barrier.IsRefused && evidence == LogEvidence.Lost;
                if (_hasRefused[source] || (barrier.Index is null && (!barrier.IsRefused || _round == 0)))
                    yield break;
                var require = new RequireIndex(barrier.Index ?? 0);
                yield return require;
                if (require.IsOwnAhead)
                    yield return new Refuse(RepairObstacle.AheadOfPeers);
            }

            var fetch = new Fetch(source);
            yield return fetch;
            _hasRefused[source] = fetch.Result == FetchResult.Refused;
            if (fetch.Result == FetchResult.Installed)
                yield return new Reopen(RepairSource.Peer);
            if (fetch.Result != FetchResult.NoRoom)
                yield break;
            var room = new MakeRoom();
            yield return room;
            if (!room.IsDone)
                _obstacle = RepairObstacle.NoRoom;
        }
    }
}
