using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>What the undo of a namespace does with an object, or what has become of it.</summary>
public enum ObjectFate
{
    Create,

    /// <summary>The object exists, and keeps its present content.</summary>
    Present,

    /// <summary>A controller creates such objects again, or the object was already being deleted.</summary>
    Left,

    /// <summary>The object cannot come back. Its note says why.</summary>
    Withheld,

    /// <summary>The object was to be written, but the cluster has changed since the plan, or refused it.</summary>
    Conflict,

    /// <summary>The object was written, and has been deleted again.</summary>
    Vanished,
}

/// <summary>An object at the target moment. It holds no content, because all values may not fit in memory.</summary>
public sealed class LostObject
{
    internal LostObject(KeyValue stored, string resource, string name, ObjectFields? fields)
    {
        (Key, Resource, Name, Bytes) = (stored.Key, resource, name, stored.Key.Length + stored.Value.Length);
        (Created, Modified, Uid) = (stored.CreateRevision, stored.ModRevision, fields?.Uid);
        References =
        [
            .. (fields?.Metadata.All(13, "ownerReferences") ?? [])
                .Select(each => new OwnerReference(each.Text(1, "kind"), each.Text(3, "name"), each.Text(4, "uid"))),
        ];
    }

    public ByteString Key { get; }

    public string Kind => Resources.TitleOf(Resource);

    public string Name { get; }

    public bool IsClaim => Resource == Resources.Claims;

    public ObjectFate Fate { get; private set; }

    /// <summary>What the user must know about this object; null if there is nothing.</summary>
    public string? Note { get; private set; }

    internal string Resource { get; }

    internal int Bytes { get; }

    internal long Created { get; }

    internal long Modified { get; }

    /// <summary>Null if the value is encrypted. The object's owners are then unknown too.</summary>
    internal string? Uid { get; }

    internal IReadOnlyList<OwnerReference> References { get; }

    /// <summary>The objects to which <see cref="References"/> refer, as far as they existed.</summary>
    internal List<LostObject> Owners { get; } = [];

    /// <summary>The object's namespace and CRD.</summary>
    internal List<LostObject> Containers { get; } = [];

    /// <summary>The revision that created the object's key in the running cluster; 0 if the key is missing.</summary>
    internal long Incarnation { get; set; }

    /// <summary>Whether a new object with another UID stands in for this one. It cannot do so as an owner.</summary>
    internal bool IsReplaced { get; set; }

    /// <summary>Whether Kubernetes deletes the object by itself after a time.</summary>
    internal bool Expires { get; set; }

    internal bool WillExist => Fate is ObjectFate.Create or ObjectFate.Present;

    internal void Decide(ObjectFate fate, string? note = null) => (Fate, Note) = (fate, note);
}

internal sealed record OwnerReference(string Kind, string Name, string Uid);
