namespace Kv.Store;

/// <summary>The members, removed IDs and cluster version at one log index. Immutable.</summary>
/// <param name="Members">The members, sorted by ID.</param>
/// <param name="Version">The cluster version, such as <c>3.5.0</c>. Empty until the first leader sets it.</param>
/// <param name="Downgrade">The target version of a downgrade in progress; null if there is none.</param>
public sealed record MemberList(
    IReadOnlyList<ClusterMember> Members, IReadOnlySet<ulong> Removed, string Version, string? Downgrade)
{
    public static MemberList Empty { get; } = new([], new HashSet<ulong>(), Version: "", Downgrade: null);

    /// <summary>See <see cref="SurplusLearners"/>. Oldest first.</summary>
    public IReadOnlyList<ClusterMember> Surplus { get; init; } = [];

    /// <summary>Reads the buckets <c>members</c>, <c>members_removed</c> and <c>cluster</c>.</summary>
    /// <exception cref="Kv.Files.CorruptDataException">A row of the buckets is damaged.</exception>
    internal static MemberList Load(IBucketReader from) => new(
        MemberRows.ReadMembers(from),
        MemberRows.ReadRemoved(from),
        MemberRows.ReadVersion(from),
        MemberRows.ReadDowngrade(from))
    {
        Surplus = SurplusLearners.Read(from),
    };

    public ClusterMember? Find(ulong id)
    {
        foreach (ClusterMember member in Members)
        {
            if (member.Id == id)
                return member;
        }

        return null;
    }

    /// <summary>Adds a member, or replaces the one with the same id.</summary>
    public MemberList With(ClusterMember member) => this with
    {
        Members = [.. Members.Where(other => other.Id != member.Id).Append(member).OrderBy(other => other.Id)],
        Surplus = SurplusLearners.Except(this, member.Id),
    };

    public MemberList Without(ulong id) => this with
    {
        Members = [.. Members.Where(member => member.Id != id)],
        Removed = new HashSet<ulong>(Removed) { id },
        Surplus = SurplusLearners.Except(this, id),
    };

    /// <summary>Stores what a member published about itself when it started. A member that was removed meanwhile is
    /// ignored.</summary>
    public MemberList WithAttributes(ulong id, string name, IReadOnlyList<string> clientUrls) =>
        Change(id, member => member with { Name = name, ClientUrls = clientUrls });

    /// <summary>Changes a member or a surplus learner; ignores any other id.</summary>
    internal MemberList Change(ulong id, Func<ClusterMember, ClusterMember> change)
    {
        if (Find(id) is { } member)
            return With(change(member));
        return SurplusLearners.Find(this, id) is { } learner ? SurplusLearners.With(this, change(learner)) : this;
    }

    /// <summary>The membership in the format of a <c>.snap</c> file.</summary>
    public byte[] ToV2StoreJson() => V2StoreJson.Encode(this);
}
