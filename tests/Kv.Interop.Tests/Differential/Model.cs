using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>A lone etcd that suffers no faults. It executes the generated requests first, and its answers are recorded
/// as the rounds that the cluster must then repeat.</summary>
internal sealed class Model(RunFolder folder, Random random) : IAsyncDisposable
{
    private const int LiveWatchCount = 3;

    private static readonly ByteString MarkerKey = ByteString.CopyFromUtf8("end of round");

    private readonly RequestGenerator _generator = new(random);

    private readonly Server _server = new(ReferenceEtcd.Program, new NodeSettings(folder["model"])
    {
        Name = "model",
        Extra = ["--unsafe-no-fsync", "--heartbeat-interval=10", "--election-timeout=100"],
    });

    // The revision at which the previous round ended.
    private long _previousEnd;

    private Revisions Revisions => _generator.Revisions;

    public async Task StartAsync()
    {
        _server.Launch();
        await _server.CatchUpAsync();
    }

    public async Task<Round> RecordAsync(Fault fault, int operationCount)
    {
        Exchange opening = await ExecuteAsync(NextOpening(fault));
        if (fault == Fault.BumpedRestore)
            await RestoreWithBumpAsync();

        await using var watchers = new LiveWatchers();
        for (int count = 0; count < LiveWatchCount; count++)
            await watchers.OpenAsync(_server, _generator.NextLiveWatch());
        List<Exchange[]> steps = [];
        for (int count = 0; count < operationCount; count += steps[^1].Length)
        {
            IMessage[] requests = _generator.NextStep();
            if (requests is [CompactionRequest])
                await watchers.ReadUntilAsync(Revisions.Current);
            steps.Add(await Task.WhenAll(requests.Select(ExecuteAsync)));
        }

        // While no key exists, etcd's hash depends on how far its last compaction has come. This put rules that out.
        steps.Add([await ExecuteAsync(new PutRequest { Key = MarkerKey })]);
        await watchers.ReadUntilAsync(Revisions.Current);
        return new Round(fault, opening, steps, watchers.Logs, await RecordAuditAsync());
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static RangeRequest ReadAllAt(long revision) =>
        new() { Key = KeySpace.Unbounded, RangeEnd = KeySpace.Unbounded, Revision = revision };

    // A write of two keys shows whether a kill can split a transaction. Before a restore, it makes the snapshot end
    // with a sub-revision above 0.
    private IMessage NextOpening(Fault fault) =>
        fault == Fault.KillInCompaction ? _generator.NextValidCompaction() : _generator.NextWriteOfTwoKeys();

    private async Task<Exchange> ExecuteAsync(IMessage request)
    {
        long revisionBefore = Revisions.Current;
        Answer answer = await _server.SendAsync(request);
        if (answer.IsUnknown)
            Assert.Fail($"The model has answered {request} with {answer}\n{_server.Output}");
        var exchange = new Exchange(request, answer, revisionBefore);
        if (exchange.IsWrite && answer.Succeeded)
            Revisions.Current = ResponseNormalizer.HeaderOf(answer.Response!).Revision;
        if (exchange.Compacts)
            Revisions.Compacted = ((CompactionRequest)request).Revision;
        return exchange;
    }

    private async Task RestoreWithBumpAsync()
    {
        string snapshot = folder["model.db"];
        await SnapshotTools.Etcd.SaveAsync(_server, snapshot);
        await _server.KillAsync();
        _server.DeleteData();
        await SnapshotTools.Etcd.RestoreAsync(snapshot, _server.Settings, isBumped: true);
        _server.Launch();
        Revisions.Current = Revisions.Compacted = await _server.CatchUpAsync();
    }

    private async Task<Audit> RecordAuditAsync()
    {
        long[] revisions = [Revisions.Current, Revisions.NextReadable(), Revisions.Oldest, Revisions.Oldest - 1];
        List<IMessage> reads =
        [
            .. revisions.Select(ReadAllAt),
            new LeaseLeasesRequest(),
            .. KeySpace.Leases.Select(id => new LeaseTimeToLiveRequest { ID = id, Keys = true }),
            new AlarmRequest(),
            new HashKVRequest(),
        ];
        if (_previousEnd > Revisions.Compacted)
            reads.Add(new HashKVRequest { Revision = _previousEnd });
        _previousEnd = Revisions.Current;

        var history = new WatchCreateRequest
        {
            Key = KeySpace.Unbounded,
            RangeEnd = KeySpace.Unbounded,
            StartRevision = Revisions.Oldest,
            PrevKv = true,
        };
        WatchCreateRequest[] watches = [history, _generator.NextReplay(), _generator.NextReplay()];
        return new Audit(
            Revisions.Current,
            Revisions.Compacted,
            await Task.WhenAll(reads.Select(ExecuteAsync)),
            await Audit.ReplayAsync(_server, watches, Revisions.Current, Revisions.Compacted));
    }
}
