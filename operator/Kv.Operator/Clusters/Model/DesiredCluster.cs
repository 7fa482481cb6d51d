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

    public int Replicas { get; init; } = 3;

    /// <summary>The hash of the desired pod, excluding per-member values. A pod with a different hash is outdated.
    /// </summary>
    public required string Template { get; init; }

    public long VolumeBytes { get; init; }

    /// <summary>The database size at which a member rejects writes.</summary>
    public long QuotaBytes { get; init; }

    public string? StorageClass { get; init; }

    /// <summary>The ID of the deleted cluster to resume; 0 if the spec names none.</summary>
    public ulong ResumeFrom { get; init; }

    public bool IgnoresOldVolumes { get; init; }

    /// <summary>Whether any volumes with the members' names count as copies to start from.</summary>
    public bool TakesCopies { get; init; }

    /// <summary>Whether the spec names a source for the initial data.</summary>
    public bool HasBootstrap { get; init; }

    public bool IsStandby { get; init; }

    /// <summary>The cluster whose volumes a standby keeps, but does not use; 0 for none.</summary>
    public ulong SetAside { get; init; }

    /// <summary>The ID of the seal that the cluster has or is getting; null for none.</summary>
    public string? Seal { get; init; }

    /// <summary>Null unless the archive says that a standby has taken over.</summary>
    public SeenSourceNotice? SourceNotice { get; init; }

    /// <summary>Whether the members hibernate because of that, although spec.hibernated does not ask for it.</summary>
    public bool StopsItself { get; init; }

    /// <summary>Whether a cluster that no longer serves is to give up its members, and become a standby.</summary>
    public bool BecomesStandby { get; init; }

    /// <summary>Whether the operator may move members so that fewer share a node.</summary>
    public bool SpreadsOverNodes { get; init; }

    /// <summary>Whether the operator may move members so that fewer share a zone.</summary>
    public bool SpreadsOverZones { get; init; }

    /// <summary>Whether the scheduler refuses to put two members on one node.</summary>
    public bool NeedsOwnNodes { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>Whether the members must stop, because of spec.hibernated or <see cref="StopsItself"/>.</summary>
    public bool IsHibernated { get; init; }

    /// <summary>Why no snapshot precedes hibernation; null if one does.</summary>
    public string? WhyNoLastSnapshot { get; init; }

    /// <summary>What the spec asks of each port.</summary>
    public IReadOnlyList<DesiredTls> Tls { get; init; } = [];

    /// <summary>The state that <see cref="Template"/> was built for.</summary>
    public TlsRecord TlsOfTemplate { get; init; }

    /// <summary>When the next rollout window opens; null if a rollout may begin now.</summary>
    public DateTimeOffset? NextWindow { get; init; }

    /// <summary>The member that is to become the leader, if any.</summary>
    public string? LeaderRequest { get; init; }

    public bool IsDeleting { get; init; }

    public bool NeedsFinalizer { get; init; } = true;

    public VolumeRetentionPolicy WhenScaled { get; init; }

    public VolumeRetentionPolicy WhenDeleted { get; init; } = VolumeRetentionPolicy.Retain;

    /// <summary>A member is defragmented once that would free this many bytes; 0 disables it.</summary>
    public long DefragmentFromBytes { get; init; }

    /// <summary>The recover annotation, if any.</summary>
    public AnnotatedRequest? Request { get; init; }

    /// <summary>The release or etcd version in the image's tag; null if the tag is neither, or if version checks are
    /// disabled.</summary>
    public Version? Version { get; init; }

    /// <summary>Why the requested version is refused; null if it is allowed.</summary>
    public string? VersionRefusal { get; init; }

    /// <summary>The requested version change; null if there is none or it is refused.</summary>
    public DesiredUpgrade? Upgrade { get; init; }

    /// <summary>Whether the cluster starts by adopting a running etcd cluster.</summary>
    public bool Adopts { get; init; }

    /// <summary>Whether to remove the original etcd members once the new members have joined.</summary>
    public bool IsAdoptionFinal { get; init; }

    /// <summary>A spec error that blocks everything, because no valid spec is known.</summary>
    public string? Problem { get; init; }

    /// <summary>Why the last valid spec is in force instead of the present one; null if it is not.</summary>
    public string? Refusal { get; init; }

    public PlanTimeouts Times { get; init; } = new();

    /// <summary>Member numbers only increase, so a replacement never reuses a name.</summary>
    public string MemberName(int serial) => $"{Name}-{serial}";

    /// <summary>The number in a member's name; -1 if the name does not belong to this cluster.</summary>
    public int SerialOf(string member) =>
        member.StartsWith(Name + "-", StringComparison.Ordinal) &&
        int.TryParse(member.AsSpan(Name.Length + 1), out int serial) && MemberName(serial) == member
            ? serial
            : -1;
}
