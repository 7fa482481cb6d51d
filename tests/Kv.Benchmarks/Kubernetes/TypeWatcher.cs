using System.Buffers.Binary;
using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Kv.Benchmarks.Lean;
using Kv.Wire;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>One API server's watch of one type. It reads the events where they arrive, without a copy.</summary>
public sealed class TypeWatcher : IDisposable
{
    private readonly ObjectType _type;
    private readonly LeanConnection _connection;
    private readonly LeanCall _call;
    private readonly RevisionSum _seen = new();
    private readonly TaskCompletionSource _created = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CycleLatencies _delays;
    private long _revision;

    /// <param name="delays">Gets the times from when writes were due until their events arrived.</param>
    public TypeWatcher(ObjectType type, LeanConnection connection, CycleLatencies delays)
    {
        (_type, _connection, _delays) = (type, connection, delays);
        _call = new LeanCall(Take, OnEnded);
    }

    /// <summary>Whether the events so far are those of the acknowledged writes.</summary>
    public bool HasAll => _seen.Value == _type.Written.Value;

    public bool IsOutOfOrder { get; private set; }

    /// <summary>Returns when the watch exists.</summary>
    public Task StartAsync(long revision)
    {
        var create = new WatchCreateRequest
        {
            Key = _type.Start,
            RangeEnd = _type.End,
            StartRevision = revision + 1,
            PrevKv = true,
            ProgressNotify = true,
        };
        _connection.Begin(_call, "/etcdserverpb.Watch/Watch", new WatchRequest { CreateRequest = create }, false);
        return _created.Task;
    }

    public void AskForProgress() =>
        _connection.Continue(_call, new WatchRequest { ProgressRequest = new WatchProgressRequest() });

    public void Dispose() => _connection.Abort(_call);

    // If the watch existed and the trial is not over, events will be missing.
    private void OnEnded(string? fault) =>
        _created.TrySetException(new RpcException(new Status(StatusCode.Unknown, fault ?? "a watch was refused")));

    private void Take(ReadOnlySpan<byte> message)
    {
        _created.TrySetResult();
        TakeEvents(new ProtoReader(message));
    }

    private void TakeEvents(ProtoReader response)
    {
        while (response.MoveNext())
        {
            if (response.Field != WatchResponse.EventsFieldNumber)
                continue;
            var change = new ProtoReader(response.Span());
            while (change.MoveNext())
            {
                if (change.Field == Mvccpb.Event.KvFieldNumber)
                    TakeKeyValue(new ProtoReader(change.Span()));
            }
        }
    }

    private void TakeKeyValue(ProtoReader pair)
    {
        while (pair.MoveNext())
        {
            if (pair.Field == Mvccpb.KeyValue.ModRevisionFieldNumber)
            {
                long revision = pair.Int64();
                IsOutOfOrder |= revision <= _revision;
                _seen.Add(_revision = revision);
            }
            else if (pair.Field == Mvccpb.KeyValue.ValueFieldNumber && pair.Span() is { Length: >= sizeof(long) } value)
            {
                _delays.Record(BinaryPrimitives.ReadInt64LittleEndian(value), Stopwatch.GetTimestamp());
            }
        }
    }
}
