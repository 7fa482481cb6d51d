namespace Kv.Operator.Clusters.Model;

/// <summary>Whether to keep the volume of a member that is no longer needed.</summary>
public enum VolumeRetentionPolicy
{
    Delete,
    Retain,
}

/// <summary>The desired state of a cluster: its spec, parsed and with defaults applied.</summary>
public sealed record DesiredCluster
{
    public required string Name { get; init; }

    public required string Namespace { get; init; }

    /// <summary>The arguments that name the cluster in a suggested command, such as <c>demo -n shop</c>.</summary>
    public string Arguments => $"{Name} -n {Namespace}";

    public int Replicas { get; init; } = 3;

    /// <summary>The hash of the desired pod, excluding per-member values. A pod with a different hash is outdated.
    /// </summary>
    public required string Template { get; init; }

    public long VolumeBytes { get; init; }

    /// <summary>The database size at which a member rejects writes.</summary>
    public long QuotaBytes { get; init; }

    public string? StorageClass { get; init; }

    /// <summary>The ID of a deleted cluster whose retained volumes this cluster is to start from. It is 0 if
    /// spec.storage.resumeFrom names no ID.</summary>
    public ulong ResumeFrom { get; init; }

    public bool IgnoresOldVolumes { get; init; }

    /// <summary>Whether spec.storage.resumeFrom asks to treat existing claims with the members' names as copies of
    /// another cluster's volumes, and to start from their data.</summary>
    public bool TakesCopies { get; init; }

    /// <summary>Whether spec.bootstrap names a backup or a running etcd cluster from which the cluster takes its
    /// initial data.</summary>
    public bool HasBootstrap { get; init; }

    public bool IsStandby { get; init; }

    /// <summary>The cluster ID in spec.standby.setAside, with which a user turns a stopped cluster into a standby of
    /// another site. The standby keeps the volumes of that former cluster, but does not use them. The value is 0 if the
    /// spec names no ID.</summary>
    public ulong SetAside { get; init; }

    /// <summary>The ID of the seal that the cluster has or is about to get, so that a standby at another site can take
    /// over; null if there is no such seal.</summary>
    public string? Seal { get; init; }

    /// <summary>The source notice that a promoted standby has written into this cluster's archive; null if there is
    /// none.</summary>
    public SeenSourceNotice? SourceNotice { get; init; }

    /// <summary>Whether the cluster has an archive, and its archiver has yet to say whether a mark stops the cluster.
    /// </summary>
    public bool AwaitsMark { get; init; }

    /// <summary>Whether the cluster has an archive, and the status shows no timeline of it yet.</summary>
    public bool AwaitsFirstBase { get; init; }

    /// <summary>Whether the members must stop because a promoted standby has replaced this cluster, although
    /// spec.hibernated does not ask for that.</summary>
    public bool StopsItself { get; init; }

    /// <summary>Whether this cluster, which no longer serves clients, must drop its members and become a standby.
    /// </summary>
    public bool BecomesStandby { get; init; }

    /// <summary>Whether the operator may move members so that fewer share a Kubernetes node.</summary>
    public bool SpreadsOverNodes { get; init; }

    /// <summary>Whether the operator may move members so that fewer share a zone.</summary>
    public bool SpreadsOverZones { get; init; }

    /// <summary>Whether the scheduler refuses to put two members on one node.</summary>
    public bool NeedsOwnNodes { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>Whether the members must stop, because of spec.hibernated or <see cref="StopsItself"/>.</summary>
    public bool IsHibernated { get; init; }

    /// <summary>The reason why the operator takes no snapshot before it stops the members for hibernation; null if it
    /// takes a snapshot.</summary>
    public string? WhyNoLastSnapshot { get; init; }

    /// <summary>The TLS settings that the spec asks for, with one entry for each port.</summary>
    public IReadOnlyList<DesiredTls> Tls { get; init; } = [];

    /// <summary>The TLS state of the ports for which the pod template hash in <see cref="Template"/> was
    /// computed.</summary>
    public TlsRecord TlsOfTemplate { get; init; }

    /// <summary>When the next of spec.rolloutWindows opens, in which the operator may restart members for a rolling
    /// update; null if a rollout may begin now.</summary>
    public DateTimeOffset? NextWindow { get; init; }

    /// <summary>The name of the member that a user has asked to become the leader; null if there is no such
    /// request.</summary>
    public string? LeaderRequest { get; init; }

    public bool IsDeleting { get; init; }

    public bool NeedsFinalizer { get; init; } = true;

    public VolumeRetentionPolicy WhenScaled { get; init; }

    public VolumeRetentionPolicy WhenDeleted { get; init; } = VolumeRetentionPolicy.Retain;

    /// <summary>The operator defragments a member's database once that would free this many bytes; 0 turns such
    /// defragmentation off.</summary>
    public long DefragmentFromBytes { get; init; }

    /// <summary>The release or etcd version in the image's tag; null if the tag is neither, or if version checks are
    /// disabled.</summary>
    public Version? Version { get; init; }

    /// <summary>Why the operator refuses to change the members to the version in the spec; null if the version is
    /// allowed.</summary>
    public string? VersionRefusal { get; init; }

    /// <summary>The requested version change; null if there is none or it is refused.</summary>
    public DesiredUpgrade? Upgrade { get; init; }

    /// <summary>Whether the cluster starts by adopting a running etcd cluster: the operator's members join that
    /// cluster, and later replace its members.</summary>
    public bool Adopts { get; init; }

    /// <summary>Whether the operator may remove the original members of an adopted etcd cluster once its own members
    /// have joined.</summary>
    public bool IsAdoptionFinal { get; init; }

    /// <summary>The error in the spec, if the operator knows no earlier valid spec to fall back on. Such an error
    /// blocks all work on the cluster. This is null in every other case.</summary>
    public string? Problem { get; init; }

    /// <summary>The reason why the operator refuses the present spec and uses the last valid settings instead; null if
    /// the present spec is in force.</summary>
    public string? Refusal { get; init; }

    public PlanTimeouts Times { get; init; } = new();

    /// <summary>Returns the name of the member with this number. Member numbers only increase, so a replacement never
    /// reuses a name.</summary>
    public string MemberName(int serial) => $"{Name}-{serial}";

    /// <summary>The number in a member's name; -1 if the name does not belong to this cluster.</summary>
    public int SerialOf(string member)
    {
        if (!member.StartsWith(Name + "-", StringComparison.Ordinal))
            return -1;
        if (!int.TryParse(member.AsSpan(Name.Length + 1), out int serial))
            return -1;

        // Building the name again rejects other spellings of the number, such as one with a leading zero.
        return MemberName(serial) == member ? serial : -1;
    }
}
