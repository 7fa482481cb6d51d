using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Benchmarks.Measurements;
using Kv.Wire;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>One API server's watch of one type. It reads the events where they arrive, without a copy.</summary>
public sealed class TypeWatcher : IDisposable
{
    private readonly ObjectType _type;
    private readonly AsyncDuplexStreamingCall<WatchRequest, object> _call;
    private readonly RevisionSum _seen = new();
    private long _revision;

    public TypeWatcher(ObjectType type, CallInvoker connection, CancellationToken cancellationToken)
    {
        _type = type;
        var method = new Method<WatchRequest, object>(
            MethodType.DuplexStreaming,
            "etcdserverpb.Watch",
            "Watch",
            Marshallers.Create<WatchRequest>(request => request.ToByteArray(), WatchRequest.Parser.ParseFrom),
            Marshallers.Create<object>((_, _) => throw new NotSupportedException(), Take));
        _call = connection.AsyncDuplexStreamingCall(method, null, new(cancellationToken: cancellationToken));
    }

    /// <summary>The times from when writes were due until their events arrived. Read it after <see cref="Reading"/>.
    /// </summary>
    public LatencyHistogram Delays { get; } = new();

    public Task Reading { get; private set; } = Task.CompletedTask;

    /// <summary>Whether the events so far are those of the acknowledged writes.</summary>
    public bool HasAll => _seen.Value == _type.Written.Value;

    public bool IsOutOfOrder { get; private set; }

    /// <summary>Returns when the watch exists.</summary>
    public async Task StartAsync(long revision)
    {
        var create = new WatchCreateRequest
        {
            Key = _type.Start,
            RangeEnd = _type.End,
            StartRevision = revision + 1,
            PrevKv = true,
            ProgressNotify = true,
        };
        await _call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create });
        await _call.ResponseStream.MoveNext();
        Reading = ReadAsync();
    }

    public Task AskForProgressAsync() =>
        _call.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() });

    public void Dispose() => _call.Dispose();

    private async Task ReadAsync()
    {
        try
        {
            while (await _call.ResponseStream.MoveNext())
                continue;
        }
        catch (RpcException)
        {
            // The trial is over. If it is not, events will be missing.
        }
    }

    private TypeWatcher Take(DeserializationContext context)
    {
        ReadOnlySequence<byte> payload = context.PayloadAsReadOnlySequence();
        var response = new ProtoReader(payload.IsSingleSegment ? payload.FirstSpan : payload.ToArray());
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

        return this;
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
                Delays.Record(Stopwatch.GetElapsedTime(BinaryPrimitives.ReadInt64LittleEndian(value)));
            }
        }
    }
}
