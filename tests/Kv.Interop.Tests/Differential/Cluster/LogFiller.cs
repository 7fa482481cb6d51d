using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.Differential;

/// <summary>Makes a member drop old entries from its Raft log, without changing the store.</summary>
internal static class LogFiller
{
    private const int BatchSize = 20;

    private static readonly Regex CompactIndex = new("\"compacted Raft logs\",\"compact-index\":([0-9]+)");

    private static readonly DeleteRangeRequest Filler = new() { Key = ByteString.CopyFromUtf8("never written") };

    public static async Task FillUntilDroppedAsync(Server member, ulong index, int snapshotCount)
    {
        var waited = Stopwatch.StartNew();
        while (!await HasDroppedAsync(member, index, snapshotCount))
        {
            Assert.True(waited.Elapsed < Server.WaitMax, $"{member} does not drop entry {index} from its log.");
            await Task.WhenAll(Enumerable.Range(0, BatchSize).Select(_ => member.AskAsync<IMessage>(Filler)));
        }
    }

    private static async Task<bool> HasDroppedAsync(Server member, ulong index, int snapshotCount)
    {
        if (CompactIndex.Matches(member.Output).Any(found => IndexOf(found) > index))
            return true;
        if (member.Program != ReferenceEtcd.Program)
            return false;

        // etcd 3.7 does not log what it drops. But unlike kv-node, etcd keeps a fixed number of entries at most.
        StatusResponse status = await member.AskAsync<StatusResponse>(new StatusRequest());
        return status.RaftAppliedIndex > index + (4 * (ulong)snapshotCount);

        static ulong IndexOf(Match found) => ulong.Parse(found.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
    }
}
