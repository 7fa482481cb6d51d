using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Benchmarks.Lean;
using Kv.Wire;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Reads all objects of one type at one revision, as an API server does to check its cache. It counts the
/// objects without copying them.</summary>
public sealed class ObjectList(ObjectType type, LeanConnection connection)
{
    private byte[] _lastKey = [];
    private long _revision;
    private long _announced;
    private long _read;
    private bool _hasMore;
    private bool _isAnswered;

    /// <summary>Whether the objects came by RangeStream.</summary>
    public bool WasStreamed { get; private set; }

    /// <param name="triesStream">True for Kubernetes 1.37, which streams each page if it can. 1.34 uses Range.
    /// </param>
    /// <returns>The number of objects.</returns>
    public async Task<long> ReadAsync(bool triesStream, int pageKeys = Profile.PageKeys)
    {
        var request = new RangeRequest { Key = type.Start, RangeEnd = type.End, Limit = pageKeys };
        WasStreamed = triesStream;
        for (_hasMore = true; _hasMore; request.Key = ByteString.CopyFrom([.. _lastKey, 0]))
        {
            (request.Revision, _hasMore) = (_revision, false);
            if (WasStreamed && await CallAsync("/etcdserverpb.KV/RangeStream", request, TakeChunk))
                continue;
            WasStreamed = false;
            if (!await CallAsync("/etcdserverpb.KV/Range", request, TakeResponse))
                throw Failure("a page of a list was refused");
        }

        return _read == _announced ? _read : throw Failure($"a list had {_read} objects instead of {_announced}");
    }

    private static RpcException Failure(string why) => new(new Status(StatusCode.Unknown, why));

    private Task<bool> CallAsync(string path, RangeRequest request, MessageHandler take)
    {
        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _isAnswered = false;
        connection.Begin(new LeanCall(take, End), path, request, isLast: true);
        return done.Task;

        void End(string? fault) =>
            _ = fault is null ? done.TrySetResult(_isAnswered) : done.TrySetException(Failure(fault));
    }

    private void TakeChunk(ReadOnlySpan<byte> message)
    {
        for (var chunk = new ProtoReader(message); chunk.MoveNext();)
            TakeResponse(chunk.Span());
    }

    // The first page has the whole count. A stream sends it with its last chunk.
    private void TakeResponse(ReadOnlySpan<byte> message)
    {
        ReadOnlySpan<byte> last = default;
        _isAnswered = true;
        for (var response = new ProtoReader(message); response.MoveNext();)
        {
            switch (response.Field)
            {
                case RangeResponse.HeaderFieldNumber when _revision == 0:
                    _revision = ResponseHeader.Parser.ParseFrom(response.Span()).Revision;
                    break;
                case RangeResponse.KvsFieldNumber:
                    last = response.Span();
                    _read++;
                    break;
                case RangeResponse.MoreFieldNumber:
                    _hasMore = response.Int64() != 0;
                    break;
                case RangeResponse.CountFieldNumber:
                    _announced = Math.Max(_announced, response.Int64());
                    break;
            }
        }

        for (var pair = new ProtoReader(last); pair.MoveNext();)
        {
            if (pair.Field == Mvccpb.KeyValue.KeyFieldNumber)
                _lastKey = pair.Span().ToArray();
        }
    }
}
