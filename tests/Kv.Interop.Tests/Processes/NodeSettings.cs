namespace Kv.Interop.Tests.Processes;

/// <summary>A member's startup settings; by default it is a one-member cluster. Cluster and member IDs derive from the
/// advertised peer address and the token, so equal settings must give equal IDs in etcd and kv-node.</summary>
public sealed record NodeSettings(string DataDirectory)
{
    public string Name { get; init; } = "m1";

    /// <summary>Unique by default, so that tests never reach each other's nodes.</summary>
    public string ClientAddress { get; init; } = Loopback.NextAddress();

    public string PeerAddress { get; init; } = Loopback.NextAddress();

    /// <summary>A second client port with TLS and a self-signed certificate, which load generators prefer.</summary>
    public string? TlsAddress { get; init; }

    public string ClientScheme { get; init; } = "http";

    public string PeerScheme { get; init; } = "http";

    /// <summary>The advertised peer URL.</summary>
    public string PeerUrl => $"{PeerScheme}://{AdvertisedPeerAddress ?? PeerAddress}";

    /// <summary>The address to advertise, if it differs from the listen address.</summary>
    public string? AdvertisedClientAddress { get; init; }

    public string? AdvertisedPeerAddress { get; init; }

    public string Token { get; init; } = "golden";

    /// <summary>The --initial-cluster value; null for only this member.</summary>
    public string? InitialCluster { get; init; }

    /// <summary>Whether the member joins an existing cluster.</summary>
    public bool IsJoining { get; init; }

    public IReadOnlyList<string> Extra { get; init; } = [];

    /// <summary>Additional environment variables.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>Options of <c>prlimit</c>, such as <c>--nofile=1024</c>.</summary>
    public IReadOnlyList<string> Limits { get; init; } = [];

    /// <summary>A command that prepares the process, and then replaces itself with its further arguments.</summary>
    public IReadOnlyList<string> Wrapper { get; init; } = [];

    /// <summary>The cgroup that the process joins before the program starts.</summary>
    public MemoryCgroup? Cgroup { get; init; }

    public IReadOnlyList<string> Arguments
    {
        get
        {
            string secured = TlsAddress is null ? "" : $",https://{TlsAddress}";
            return
            [
                "--name", Name,
                "--data-dir", DataDirectory,
                "--initial-cluster-token", Token,
                "--listen-client-urls", $"{ClientScheme}://{ClientAddress}{secured}",
                "--advertise-client-urls", $"{ClientScheme}://{AdvertisedClientAddress ?? ClientAddress}",
                "--listen-peer-urls", $"{PeerScheme}://{PeerAddress}",
                "--initial-advertise-peer-urls", PeerUrl,
                "--initial-cluster", InitialCluster ?? $"{Name}={PeerUrl}",
                "--initial-cluster-state", IsJoining ? "existing" : "new",
                .. TlsAddress is null ? [] : (string[])["--auto-tls"],
                .. Extra,
            ];
        }
    }
}
