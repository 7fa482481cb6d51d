using System.Text;

namespace Kv.Store;

/// <summary>The members, removed IDs and cluster version as of the last applied entry. They are stored in etcd's
/// "members", "members_removed" and "cluster" buckets. The apply thread changes them; readers see an immutable
/// <see cref="MemberList"/>.</summary>
public sealed class MembershipStore
{
    private static readonly Version FirstWrittenDown = new(3, 6, 0);
    private static readonly byte[] RemovedValue = "removed"u8.ToArray();

    private readonly Backend _backend;
    private volatile MemberList _list;
    private volatile Action? _changed;

    /// <exception cref="Kv.Files.CorruptDataException">A row of the buckets is damaged.</exception>
    public MembershipStore(Backend backend)
    {
        _backend = backend;
        _list = MemberList.Load(backend);
    }

    /// <summary>Called on the apply thread after each change.</summary>
    public Action? Changed
    {
        get => _changed;
        set => _changed = value;
    }

    /// <summary>Called on the apply thread when a committed change has altered a member, with the member before and
    /// after it. Null means that it is not in the cluster. Set it before any entry is applied.</summary>
    public Action<ClusterMember?, ClusterMember?>? Reconfigured { get; set; }

    /// <summary>The members, sorted by ID.</summary>
    public IReadOnlyList<ClusterMember> Members => _list.Members;

    /// <summary>The cluster version, such as <c>3.5.0</c>. Empty until the first leader sets it.</summary>
    public string Version => _list.Version;

    /// <summary>The target version of a downgrade in progress; null if there is none.</summary>
    public string? Downgrade => _list.Downgrade;

    public ClusterMember? Find(ulong id) => _list.Find(id);

    public bool IsRemoved(ulong id) => _list.Removed.Contains(id);

    /// <summary>The membership in the format of a <c>.snap</c> file.</summary>
    public byte[] ToV2StoreJson() => _list.ToV2StoreJson();

    /// <summary>Checks a change against the current membership. Call this before proposing the change.</summary>
    public KvError Check(MemberChange change, ulong id, ReadOnlySpan<byte> context) =>
        MembershipRules.Check(_list, change, id, context);

    /// <summary>Applies a committed change according to <see cref="MembershipRules"/>, or returns why it is invalid.
    /// </summary>
    /// <param name="context">The member in etcd's JSON format.</param>
    public KvError Apply(MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        KvError error = MembershipRules.Apply(_list, change, id, context, out MemberList next);
        (ClusterMember? before, ClusterMember? after) = (_list.Find(id), next.Find(id));
        if (before != after)
            Reconfigured?.Invoke(before, after);
        Replace(next);
        return error;
    }

    /// <summary>Stores what a member published about itself when it started. A member that was removed meanwhile is
    /// ignored.</summary>
    public void SetAttributes(ulong id, string name, IReadOnlyList<string> clientUrls) =>
        Replace(_list.WithAttributes(id, name, clientUrls));

    /// <summary>Applies only a request's effect on the membership, because the rest of the store already contains the
    /// request.</summary>
    public void Replay(ReadOnlySpan<byte> entry)
    {
        var replay = new MembershipReplay(_list, new V2Keys(), stored: MemberList.Empty);
        replay.Apply(entry, isApplied: true);
        Replace(replay.Members);
    }

    /// <summary>Overwrites the stored membership with <paramref name="truth"/>. Returns a description of each
    /// difference.</summary>
    public IReadOnlyList<string> Repair(MemberList truth)
    {
        var stored = MemberList.Load(_backend);
        string[] differences = [.. MembershipDifferences.Describe(stored, truth)];
        WriteRows(stored, truth);
        _list = truth;
        return differences;
    }

    /// <summary>Sets the cluster version. The storage version follows it, as in etcd, so that the older etcd can open
    /// the file after a downgrade.</summary>
    public void SetVersion(string version)
    {
        _backend.Put(StoreBucket.Cluster, MemberRows.VersionKey, Encoding.ASCII.GetBytes(version));
        SetStorage(System.Version.Parse(version));
        _list = _list with { Version = version };
        _changed?.Invoke();
    }

    public void SetDowngrade(string? target)
    {
        byte[] json = MemberJson.Write(writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("target-version", target ?? "");
            writer.WriteBoolean("enabled", target is not null);
            writer.WriteEndObject();
        });
        _backend.Put(StoreBucket.Cluster, MemberRows.DowngradeKey, json);
        _list = _list with { Downgrade = target };
    }

    /// <summary>Replaces the in-memory membership with that of a snapshot. <see cref="Repair"/> corrects the rows after
    /// the snapshot is installed. Call on the apply thread.</summary>
    internal void Restore(MemberList next)
    {
        _list = next;
        _changed?.Invoke();
    }

    private void Replace(MemberList next)
    {
        MemberList before = _list;
        if (next == before)
            return;
        WriteRows(before, next);
        _list = next;
        _changed?.Invoke();
    }

    private void WriteRows(MemberList before, MemberList next)
    {
        foreach (ClusterMember member in next.Members)
        {
            if (before.Find(member.Id) != member)
                _backend.Put(StoreBucket.Members, MemberRows.KeyOf(member.Id), MemberJson.Encode(member));
        }

        foreach (ClusterMember member in before.Members)
        {
            if (next.Find(member.Id) is null)
                _backend.Delete(StoreBucket.Members, MemberRows.KeyOf(member.Id));
        }

        foreach (ulong id in next.Removed)
        {
            if (!before.Removed.Contains(id))
                _backend.Put(StoreBucket.MembersRemoved, MemberRows.KeyOf(id), RemovedValue);
        }

        foreach (ulong id in before.Removed.Except(next.Removed))
            _backend.Delete(StoreBucket.MembersRemoved, MemberRows.KeyOf(id));
        if (!before.Surplus.SequenceEqual(next.Surplus))
            SurplusLearners.Write(_backend, next.Surplus);
    }

    // The storage formats differ only in this key. If the key is missing, the format is 3.5.
    private void SetStorage(Version to)
    {
        if (to >= FirstWrittenDown)
            _backend.Put(StoreBucket.Meta, MetaKeys.StorageVersion, Encoding.ASCII.GetBytes(to.ToString(3)));
        else if (_backend.TryGet(StoreBucket.Meta, MetaKeys.StorageVersion, out _))
            _backend.Delete(StoreBucket.Meta, MetaKeys.StorageVersion);
    }
}
