using Kv.Files.Log;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Describes the member and cluster that a snapshot restore creates.</summary>
public sealed record RestoreOptions
{
    public required string Name { get; init; }

    public required IReadOnlyList<InitialMember> Members { get; init; }

    public required string Token { get; init; }

    public required string DataDirectory { get; init; }

    /// <summary>Empty if the WAL has no dedicated directory.</summary>
    public required string WalDirectory { get; init; }

    public required bool SkipsHashCheck { get; init; }

    /// <summary>The amount added to the revision, or 0 for none. All earlier revisions are marked compacted, so
    /// watchers that saw revisions newer than the snapshot get an error and resynchronize.</summary>
    public required long BumpRevision { get; init; }

    /// <summary>If it is above the source's revision, it becomes the revision, and nothing is added to it.</summary>
    public long MinRevision { get; init; }

    /// <summary>Whether a person has asked for a bump of 0. Otherwise a restore from an archive chooses a revision.
    /// </summary>
    public bool KeepsRevision { get; init; }

    /// <summary>A lower auth revision is raised to this one.</summary>
    public long MinAuthRevision { get; init; }

    public RootLogin? Root { get; init; }

    /// <summary>A second root user. If both have the same name, <see cref="Root"/> decides the password.</summary>
    public RootLogin? Archiver { get; init; }

    /// <summary>Whether the new cluster starts under the seal <see cref="Seals.OfPromotion"/>.</summary>
    public bool StartsSealed { get; init; }

    /// <summary>Every lease gets at least this long once the new cluster takes writes; 0 changes no lease.</summary>
    public long LeaseWaitSeconds { get; init; }

    /// <summary>Tests use smaller files.</summary>
    internal LogOptions Log { get; init; } = new();

    public ulong ClusterId => MemberIds.OfCluster(MemberIdentity.ToMembers(Members, Token).Select(each => each.Id));

    /// <summary>Returns the revision that the minimum or the bump asks for; null if neither raises it.</summary>
    /// <param name="highest">The highest revision of the source.</param>
    public long? RevisionAfter(long highest)
    {
        if (MinRevision > highest)
            return MinRevision;
        return BumpRevision > 0 ? RestoredRevision.Bump(highest, BumpRevision) : null;
    }

    /// <summary>Parses and validates the member list before any file is touched.</summary>
    public static IReadOnlyList<InitialMember> ReadMembers(string members, string name, string peerUrls)
    {
        var faults = new List<string>();
        var read = InitialCluster.ReadMembers(members, faults);
        List<NodeUrl> advertised = [];
        foreach (string text in peerUrls.Length == 0 ? [] : peerUrls.Split(','))
        {
            if (NodeUrl.TryParse(text, out NodeUrl? url, out string? fault))
                advertised.Add(url);
            else
                faults.Add(fault);
        }

        if (faults.Count == 0)
            InitialCluster.CheckOwn(read, name, NodeUrl.Sort(advertised), faults);
        return faults.Count == 0 ? read : throw new CommandFailedException(string.Join("; ", faults));
    }
}
