using Etcdserverpb;

namespace Kv.Interop.Tests.Differential;

/// <summary>The model's whole state at the end of a round: its contents at several revisions, its leases, its hashes,
/// and its history as watchers see it.</summary>
internal sealed record Audit(long Revision, long Compacted, Exchange[] Reads, WatchLog[] Replays)
{
    public static Task<WatchLog[]> ReplayAsync(
        Server server, IEnumerable<WatchCreateRequest> watches, long revision, long compacted) =>
        Task.WhenAll(watches.Select(async watch =>
        {
            WatchLog log = await Watcher.ReplayAsync(server, watch, revision);
            log.DropOverwrittenAt(compacted);
            return log;
        }));

    public async Task MustMatchAsync(Server member)
    {
        await member.CatchUpAsync();
        foreach (Exchange read in Reads)
            read.MustMatch(await member.RepeatAsync(read.Request, answer => !answer.IsUnknown), member);

        WatchLog[] replays = await ReplayAsync(member, Replays.Select(log => log.Request), Revision, Compacted);
        foreach ((WatchLog expected, WatchLog actual) in Replays.Zip(replays))
            expected.MustMatch(actual, member);
    }
}
