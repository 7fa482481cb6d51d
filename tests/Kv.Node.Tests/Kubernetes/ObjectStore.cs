using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Mvccpb;

namespace Kv.Node.Tests.Kubernetes;

/// <summary>The keys of a control plane in memory, with the objects as JSON. A test names an object by its key without
/// the prefix, which is also the object's UID.</summary>
internal sealed class ObjectStore
{
    public static readonly ControlPlane Plane = new("/plane/");

    private readonly SortedDictionary<string, KeyValue> _keys = [with(StringComparer.Ordinal)];
    private readonly Lock _lock = new();
    private long _revision;

    public ObjectStore() => Reader = new KeyReader(request => Task.FromResult(Range(request)));

    public KeyReader Reader { get; }

    public string[] Names => [.. _keys.Keys.Select(key => key[Plane.Prefix.Length..])];

    /// <summary>Is called after each transaction that has succeeded.</summary>
    public Action? OnWritten { get; set; }

    public KeyValue? this[string name] => _keys.GetValueOrDefault(Plane.Prefix + name);

    /// <param name="json">The object's further fields.</param>
    public ObjectStore Put(string name, string json = "{}", params string[] owners)
    {
        JsonNode content = JsonNode.Parse(json)!;
        JsonNode metadata = content["metadata"] ??= new JsonObject();
        metadata["uid"] ??= name;
        JsonArray references = [.. owners.Select(ReferenceTo)];
        metadata["ownerReferences"] = references;
        return PutRaw(name, content.ToJsonString());
    }

    public ObjectStore PutEncrypted(string name) => PutRaw(name, $"k8s:enc:aescbc:v1:key:{_revision}");

    public ObjectStore PutRaw(string name, string value)
    {
        _revision++;
        Store(ByteString.CopyFromUtf8(Plane.Prefix + name), ByteString.CopyFromUtf8(value));
        return this;
    }

    public void Delete(string name) => _keys.Remove(Plane.Prefix + name);

    public Task<IReadOnlyList<LostObject>> PlanAsync(ObjectStore live, bool isMomentNamed = false) =>
        NamespacePlan.ReadAsync(Plane, "shop", Reader, live.Reader, isMomentNamed);

    /// <param name="within">The rest of the undo's prefix.</param>
    public async Task<IReadOnlyList<LostObject>> PlanRollbackAsync(
        ObjectStore live, bool deletesNew = true, string within = "")
    {
        var options = new UndoOptions(ByteString.CopyFromUtf8(Plane.Prefix + within), 0) { DeletesNew = deletesNew };
        ControlPlaneUndo undo = await ControlPlaneUndo.FindAsync(options, Reader, live.Reader);
        await undo.TakeFromAsync(options.CompareAsync(Reader, live.Reader)).CountAsync();
        return await undo.PlanAsync();
    }

    /// <summary>Returns a store with the same keys, which stands for this one at a later time.</summary>
    public ObjectStore Copy()
    {
        var copy = new ObjectStore { _revision = _revision };
        foreach ((string key, KeyValue stored) in _keys)
            copy._keys[key] = stored;
        return copy;
    }

    public Task WriteAsync(IReadOnlyList<LostObject> plan, ObjectStore live, Action? settle = null) =>
        new ObjectWriter(Reader, live.Reader, request => Task.FromResult(live.Transact(request)), () =>
        {
            settle?.Invoke();
            return Task.CompletedTask;
        }).WriteAsync(plan);

    private static JsonNode ReferenceTo(string owner)
    {
        string[] parts = owner.Split('/');
        string kind = parts[parts[0].Contains('.') ? 1 : 0].TrimEnd('s');
        return new JsonObject { ["kind"] = kind, ["name"] = parts[^1], ["uid"] = owner };
    }

    private void Store(ByteString key, ByteString value)
    {
        long created = _keys.GetValueOrDefault(key.ToStringUtf8())?.CreateRevision ?? _revision;
        _keys[key.ToStringUtf8()] =
            new() { Key = key, Value = value, CreateRevision = created, ModRevision = _revision };
    }

    private RangeResponse Range(RangeRequest request)
    {
        using Lock.Scope scope = _lock.EnterScope();
        if (request.RangeEnd.IsEmpty)
            return _keys.TryGetValue(request.Key.ToStringUtf8(), out KeyValue? one) ? new() { Kvs = { one } } : new();
        KeyValue[] found =
        [
            .. _keys.Values.Where(each => each.Key.Span.SequenceCompareTo(request.Key.Span) >= 0
                && (request.RangeEnd.Span is [0] || each.Key.Span.SequenceCompareTo(request.RangeEnd.Span) < 0)),
        ];
        return new RangeResponse { Kvs = { found.Take((int)request.Limit) }, More = found.Length > request.Limit };
    }

    private TxnResponse Transact(TxnRequest request)
    {
        using Lock.Scope scope = _lock.EnterScope();
        if (!request.Compare.All(Holds))
            return new TxnResponse();
        _revision++;
        foreach (RequestOp write in request.Success)
        {
            if (write.RequestPut is { } put)
                Store(put.Key, put.Value);
            else
                _keys.Remove(write.RequestDeleteRange.Key.ToStringUtf8());
        }

        var response = new TxnResponse { Succeeded = true, Header = new() { Revision = _revision } };
        OnWritten?.Invoke();
        return response;

        bool Holds(Compare compare)
        {
            KeyValue stored = _keys.GetValueOrDefault(compare.Key.ToStringUtf8()) ?? new();
            return compare.Target == Compare.Types.CompareTarget.Create
                ? stored.CreateRevision == compare.CreateRevision
                : stored.ModRevision == compare.ModRevision;
        }
    }
}
