using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Connections;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Mvccpb;

namespace Kv.Ctl.Commands;

/// <summary>Copies the keys as of one revision to another cluster, then replays each later revision there.</summary>
internal sealed class MirrorCommand(CommandContext context, ClusterClient destination, ByteString newPrefix)
{
    private const int PageKeysMax = 1000;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);
    private static readonly CredentialFlags Credentials = new("dest-");

    private static readonly Flag
        Prefix = new("prefix", FlagKind.Text, "mirror only the keys with this prefix"),
        Revision = new("rev", FlagKind.Number, "skip the initial copy and replay the changes from this revision"),
        OperationsMax = new("max-txn-ops", FlagKind.Number, "most operations in one transaction", "128"),
        NewPrefix = new("dest-prefix", FlagKind.Text, "replace --prefix with this prefix at the destination"),
        NoPrefix = new("no-dest-prefix", FlagKind.Switch, "remove --prefix from the keys at the destination");

    private readonly ByteString _prefix = context.Arguments.Text(Prefix).ToBytes();
    private readonly CancellationToken _cancellationToken = context.Terminal.Interrupted;
    private long _changeCount;

    public static Command Definition =>
        new("make-mirror <destination>", "Copy keys to another cluster and keep them up to date", RunAsync)
        {
            Details = "Prints the number of mirrored changes every 30 seconds. Leases are not mirrored.",
            Flags = [Prefix, Revision, OperationsMax, NewPrefix, NoPrefix, .. Credentials.All],
        };

    private static async Task RunAsync(CommandContext context)
    {
        Arguments flags = context.Arguments;
        string endpoint = context.Require(1, "make-mirror takes one destination argument")[0];
        string prefix = (flags.Text(NewPrefix), flags.IsOn(NoPrefix)) switch
        {
            ("", false) => flags.Text(Prefix),
            (not "", true) => throw CommandException.BadArguments(
                "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one"),
            (var given, _) => given,
        };
        context.HasSecondCluster = true;
        var settings = ClientSettings.ForDestination(endpoint, flags, Credentials, context.Terminal);
        var mirror = new MirrorCommand(context, context.Connect(settings), prefix.ToBytes());
        using var timer = new PeriodicTimer(ReportInterval, context.Terminal.Time);
        await await Task.WhenAny(mirror.MirrorAsync(), mirror.ReportAsync(timer));
    }

    private async Task ReportAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync(_cancellationToken))
            context.Terminal.WriteLine($"{Interlocked.Read(ref _changeCount)}");
    }

    private async Task MirrorAsync()
    {
        var span = KeySpan.OfPrefix(_prefix);
        long start = context.Arguments.Number(Revision) is > 1 and long given ? given : await CopyAsync(span) + 1;
        var watcher = new Watcher(context.Client, new() { Key = span.Key, RangeEnd = span.End, StartRevision = start });
        throw new CommandException(
            ExitCode.Error, Watcher.ReasonOf(await watcher.RunAsync(ReplayAsync, _cancellationToken)));
    }

    /// <summary>Returns the revision that was copied.</summary>
    private async Task<long> CopyAsync(KeySpan span)
    {
        var request = new RangeRequest { Key = span.Key, RangeEnd = span.End, Limit = PageKeysMax };
        while (true)
        {
            RangeResponse page = await context.Client.GetEventuallyAsync(request, _cancellationToken);
            if (request.Revision == 0)
                request.Revision = page.Header.Revision;
            foreach (KeyValue pair in page.Kvs)
                await CommitAsync([new Event { Kv = pair }]);
            if (!page.More)
                return request.Revision;
            request.Key = Concat(page.Kvs[^1].Key.Span, [0]);
        }
    }

    private async Task<bool> ReplayAsync(WatchResponse response)
    {
        int size = (int)Math.Clamp(context.Arguments.Number(OperationsMax), 1, int.MaxValue);
        var revisions = response.Events.GroupBy(change => change.Kv.ModRevision);
        foreach (Event[] batch in revisions.SelectMany(revision => revision.Chunk(size)))
            await CommitAsync(batch);
        return true;
    }

    private async Task CommitAsync(Event[] changes)
    {
        var request = new TxnRequest { Success = { changes.Select(ToOperation) } };
        await destination.CallAsync(Rpc.Txn, request, new(IsRepeatable: false, TimeLimit: null), _cancellationToken);
        Interlocked.Add(ref _changeCount, changes.Length);
    }

    private RequestOp ToOperation(Event change)
    {
        ByteString key = Concat(newPrefix.Span, change.Kv.Key.Span[_prefix.Length..]);
        return change.Type == Event.Types.EventType.Put
            ? new RequestOp { RequestPut = new() { Key = key, Value = change.Kv.Value } }
            : new RequestOp { RequestDeleteRange = new() { Key = key } };
    }

    private static ByteString Concat(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second) =>
        ByteString.CopyFrom([.. first, .. second]);
}
