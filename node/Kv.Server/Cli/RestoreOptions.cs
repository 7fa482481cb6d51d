using Kv.Server.Configuration;

namespace Kv.Server.Cli;

/// <summary>Describes the member and cluster that a snapshot restore creates.</summary>
internal sealed record RestoreOptions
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

    /// <summary>The expected SHA-256 of a fetched snapshot file, in lower-case hex. Empty skips the check.</summary>
    public string Sha256 { get; init; } = "";

    /// <summary>Parses and validates the member list before any file is touched.</summary>
    public static IReadOnlyList<InitialMember> ReadMembers(string members, string name, string peerUrls)
    {
        var faults = new List<string>();
        var read = BootstrapRules.ReadMembers(members, faults);
        var flag = FlagTable.Find("initial-advertise-peer-urls")!;
        if (FlagText.FindError(flag, peerUrls) is { } fault)
            faults.Add(fault);
        if (faults.Count == 0)
            BootstrapRules.CheckOwn(read, name, FlagText.ToUrls(peerUrls), faults);
        return faults.Count == 0 ? read : throw new CommandFailedException(string.Join("; ", faults));
    }
}
