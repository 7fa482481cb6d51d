using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Store;
using Mvccpb;

namespace Kv.Server.Coordination;

/// <summary>Watches a key or range from a given revision and returns the events one at a time.</summary>
internal sealed class KeyEventReader : IDisposable
{
    private readonly AsyncDuplexStreamingCall<WatchRequest, WatchResponse> _call;
    private readonly Queue<WatchedKey> _come = new(); // one response's events; drained before the next read
    private readonly CancellationToken _cancellationToken;
    private readonly WatchRequest _request;
    private bool _hasAsked;

    public KeyEventReader(
        LocalStoreClient store, ByteString key, ByteString rangeEnd, long revision, CancellationToken cancellationToken)
    {
        _cancellationToken = cancellationToken;
        _call = store.Watch(cancellationToken);
        _request = new WatchRequest
        {
            CreateRequest = new WatchCreateRequest { Key = key, RangeEnd = rangeEnd, StartRevision = revision },
        };
    }

    /// <exception cref="RpcException">The watch was cancelled because permission was denied or the revision was
    /// compacted.</exception>
    public async Task<WatchedKey> NextAsync()
    {
        if (!_hasAsked)
            await _call.RequestStream.WriteAsync(_request, _cancellationToken);
        _hasAsked = true;
        while (_come.Count == 0)
        {
            if (!await _call.ResponseStream.MoveNext(_cancellationToken))
                throw GrpcErrors.ToException(KvError.WatchCanceled);
            Take(_call.ResponseStream.Current);
        }

        return _come.Dequeue();
    }

    public void Dispose() => _call.Dispose();

    private void Take(WatchResponse response)
    {
        if (response.CompactRevision != 0)
            throw GrpcErrors.ToException(KvError.Compacted);
        if (response.Canceled)
            throw new RpcException(new Status(StatusCode.Unknown, response.CancelReason));
        foreach (Event happened in response.Events)
        {
            ResponseHeader header = response.Header.Clone();
            header.Revision = happened.Kv.ModRevision;
            _come.Enqueue(new WatchedKey(header, happened.Kv, happened.Type == Event.Types.EventType.Delete));
        }
    }
}

/// <summary>A change to a key. The header carries the revision of the change.</summary>
internal sealed record WatchedKey(ResponseHeader Header, KeyValue Kv, bool IsDeleted);
