using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Mvccpb;

namespace Kv.Interop.Tests.Load;

/// <summary>Watches all keys and records each revision, which must arrive exactly once and in order. If its member
/// leaves, it resumes on the next member, as clientv3 does.</summary>
internal sealed class HistoryWatcher : IAsyncDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    private readonly WatchedHistory _history;
    private readonly KnownMembers _members;
    private readonly int _number;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private long _next;

    /// <param name="number">The index of the first member to connect to.</param>
    public HistoryWatcher(WatchedHistory history, KnownMembers members, int number)
    {
        _history = history;
        _members = members;
        _number = number;
        _next = history.First;
        _running = Task.Run(RunAsync);
    }

    /// <summary>The last revision received.</summary>
    public long Seen => Interlocked.Read(ref _next) - 1;

    /// <summary>The number of streams opened.</summary>
    public int Streams { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            NodeProcess member = _members.Pick(_number + Streams++);
            using var grpc = new RawGrpc(member.Url);
            await using RawStream stream = grpc.Open("/etcdserverpb.Watch/Watch");
            await stream.SendAsync(new WatchRequest { CreateRequest = Everything() }.ToByteArray());
            while (!_stop.IsCancellationRequested)
            {
                if (await stream.NextAsync(Look) is { } message)
                    Take(member, WatchResponse.Parser.ParseFrom(message));
                else if (stream.Ended.IsCompleted)
                    break;
            }

            if (!_stop.IsCancellationRequested)
            {
                RawAnswer end = await stream.Ended;
                _members.Judge(member, "Watch", new ApiException(end.Code, end.Detail));
            }
        }
    }

    private WatchCreateRequest Everything() => new()
    {
        Key = ByteString.CopyFrom(0),
        RangeEnd = ByteString.CopyFrom(0),
        StartRevision = _next,
    };

    private void Take(NodeProcess member, WatchResponse response)
    {
        string name = $"{member.Settings.Name} ({member.Program})";
        if (response.Canceled)
            _history.Fail($"{name} gave up a watcher at {_next}: {response}");
        foreach (IGrouping<long, Event> changes in response.Events.GroupBy(each => each.Kv.ModRevision))
        {
            if (changes.Key == _next)
                _history.Tell(name, _next, [.. changes]);
            else
                _history.Fail($"{name} reported revision {changes.Key} instead of {_next}");
            Interlocked.Exchange(ref _next, changes.Key + 1);
        }
    }
}
