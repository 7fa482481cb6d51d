using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>An object at the target moment, or a newer one that an undo may delete. It holds no content, because all
/// values may not fit in memory.</summary>
public sealed class LostObject
{
    internal LostObject(KeyValue stored, ObjectName name, ObjectFields? fields)
    {
        (Key, Resource, Namespace, Name) = (stored.Key, name.Resource, name.Namespace, name.Name);
        (Created, Modified) = (stored.CreateRevision, stored.ModRevision);
        (Bytes, Uid, References) = (stored.Key.Length + stored.Value.Length, fields?.Uid, fields?.Owners ?? []);
    }

    public ByteString Key { get; }

    public string Kind => Resources.TitleOf(Resource);

    public string Name { get; }

    public bool IsClaim => Resource == Resources.Claims;

    public UndoAction Fate { get; private set; }

    /// <summary>What the user must know about this object; null if there is nothing.</summary>
    public string? Note { get; private set; }

    /// <summary>Whether the undo has written or deleted the object's key.</summary>
    public bool IsWritten { get; private set; }

    internal string Resource { get; }

    internal string? Namespace { get; }

    internal int Bytes { get; }

    internal long Created { get; }

    internal long Modified { get; }

    /// <summary>Null if the value is encrypted. The object's owners are then unknown too.</summary>
    internal string? Uid { get; }

    internal IReadOnlyList<OwnerReference> References { get; }

    /// <summary>The objects to which <see cref="References"/> refer, as far as they existed.</summary>
    internal List<LostObject> Owners { get; } = [];

    /// <summary>The objects of the plan that the present object with this key owns.</summary>
    internal List<LostObject> Dependents { get; } = [];

    /// <summary>The claim without which Kubernetes would delete this volume.</summary>
    internal ObjectName? Claim { get; set; }

    /// <summary>The object's namespace and CRD, and its <see cref="Claim"/>.</summary>
    internal List<LostObject> Containers { get; } = [];

    /// <summary>The revision that created the object's key in the running cluster; 0 if the key is missing.</summary>
    internal long Incarnation { get; set; }

    /// <summary>The version that the undo overwrites or deletes; the default if the key must be missing.</summary>
    internal (long Revision, UInt128 Intent) Compared { get; set; }

    /// <summary>Whether a new object with another UID stands in for this one. It cannot do so as an owner.</summary>
    internal bool IsReplaced { get; set; }

    /// <summary>Whether Kubernetes deletes the object by itself after a time.</summary>
    internal bool Expires { get; set; }

    /// <summary>The volume of a claim, if the running cluster lacks it.</summary>
    internal string? MissingVolume { get; set; }

    /// <summary>Whether the object's status is separate from what users write. Set only for a key that exists.
    /// </summary>
    internal bool HasStatus { get; init; }

    internal bool IsPut => Fate is UndoAction.Create or UndoAction.Update;

    internal bool WillExist => IsPut || Incarnation > 0;

    internal bool CanOwn => IsPut || (Incarnation > 0 && !IsReplaced);

    internal void WasWritten(long revision) =>
        (Incarnation, IsReplaced, IsWritten) = (Incarnation > 0 ? Incarnation : revision, false, true);

    internal void WasDeleted() => (Compared, Incarnation, IsReplaced, IsWritten) = (default, 0, false, true);

    internal void Decide(UndoAction fate, string? note = null) => (Fate, Note) = (fate, note);
}

/// <param name="Resource">The resource as it is named in keys.</param>
internal readonly record struct ObjectName(string Resource, string? Namespace, string Name);

internal sealed record OwnerReference(string Kind, string Name, string Uid)
{
    /// <summary>A resource's name is the plural of its kind, and a plural changes at most the last letter.</summary>
    public bool MayBeIn(string resource) => Resources.TitleOf(resource)
        .StartsWith(Kind[..Math.Max(0, Kind.Length - 1)], StringComparison.OrdinalIgnoreCase);
}
