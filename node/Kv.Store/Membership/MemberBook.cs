using System.Text;

namespace Kv.Store;

/// <summary>The members of the cluster, the ids that were removed, and the version that all agree on, as of the last
/// applied entry.
/// Stored in etcd's buckets "members", "members_removed" and "cluster". Changed on the apply lane; readers see an
/// immutable <see cref="MemberList"/>.</summary>
public sealed class MemberBook
{
    private static readonly Version FirstWrittenDown = new(3, 6, 0);
    private static readonly byte[] RemovedValue = "removed"u8.ToArray();

    private readonly Backend _backend;
    private volatile MemberList _list;
    private volatile Action? _changed;

    /// <exception cref="Kv.Storage.CorruptDataException">A row of the buckets is damaged.</exception>
    public MemberBook(Backend backend)
    {
        _backend = backend;
        _list = MemberList.Load(backend);
    }

    /// <summary>Called on the apply lane after each change.</summary>
    public Action? Changed
    {
        get => _changed;
        set => _changed = value;
    }

    /// <summary>In the order of ids.</summary>
    public IReadOnlyList<ClusterMember> Members => _list.Members;

    /// <summary>As <c>3.5.0</c>; empty until the first leader has set it.</summary>
    public string Version => _list.Version;

    /// <summary>The target version of a downgrade in progress; null if there is none.</summary>
    public string? Downgrade => _list.Downgrade;

    public ClusterMember? Find(ulong id) => _list.Find(id);

    public bool IsRemoved(ulong id) => _list.Removed.Contains(id);

    /// <summary>The membership in the format of a <c>.snap</c> file.</summary>
    public byte[] ToV2StoreJson() => _list.ToV2StoreJson();

    /// <summary>Whether a change would be applied if it came next. To be asked before a change is proposed.</summary>
    public KvError Check(MemberChange change, ulong id, ReadOnlySpan<byte> context) =>
        MembershipRules.Check(_list, change, id, context);

    /// <summary>Applies a committed change by <see cref="MembershipRules"/>, or returns why it does not fit.</summary>
    /// <param name="context">etcd's JSON of the member.</param>
    public KvError Apply(MemberChange change, ulong id, ReadOnlySpan<byte> context)
    {
        KvError error = MembershipRules.Apply(_list, change, id, context, out MemberList next);
        Replace(next);
        return error;
    }

    /// <summary>Stores what a member published about itself when it started. A member that was removed meanwhile is
    /// ignored.</summary>
    public void SetAttributes(ulong id, string name, IReadOnlyList<string> clientUrls) =>
        Replace(_list.WithAttributes(id, name, clientUrls));

    /// <summary>Applies a request to the members alone, because the rest of the store already contains it.</summary>
    public void Replay(ReadOnlySpan<byte> entry)
    {
        var replay = new MembershipReplay(_list, new V2Keys(), stored: MemberList.Empty);
        replay.Apply(entry, isApplied: true);
        Replace(replay.Members);
    }

    /// <summary>Makes this book and its buckets say what <paramref name="truth"/> says. Returns the differences in
    /// words; none if there were none.</summary>
    public IReadOnlyList<string> Repair(MemberList truth)
    {
        var stored = MemberList.Load(_backend);
        string[] differences = [.. MembershipDifferences.Describe(stored, truth)];
        WriteRows(stored, truth);
        _list = truth;
        return differences;
    }

    /// <summary>When the cluster goes back to an older version its files do too, or no member of that version could
    /// open them.</summary>
    public void SetVersion(string version)
    {
        _backend.Put(StoreBucket.Cluster, MemberRows.VersionKey, Encoding.ASCII.GetBytes(version));
        LowerStorage(System.Version.Parse(version));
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

    /// <summary>Replaces everything by the membership of another store. Its rows are corrected by
    /// <see cref="Repair"/>, once that store is in place. To be called on the apply lane.</summary>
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

    // The formats differ in this alone. One that is not written down is that of 3.5, and stays it.
    private void LowerStorage(Version to)
    {
        bool isThere = _backend.TryGet(StoreBucket.Meta, MetaKeys.StorageVersion, out byte[] stored);
        if (!isThere || !System.Version.TryParse(Encoding.ASCII.GetString(stored), out Version? format) || format <= to)
            return;
        if (to < FirstWrittenDown)
            _backend.Delete(StoreBucket.Meta, MetaKeys.StorageVersion);
        else
            _backend.Put(StoreBucket.Meta, MetaKeys.StorageVersion, Encoding.ASCII.GetBytes(to.ToString(3)));
    }
}
