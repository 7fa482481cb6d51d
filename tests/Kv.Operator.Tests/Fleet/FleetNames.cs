using System.Net;

namespace Kv.Operator.Tests.Fleet;

/// <summary>The names and addresses of the cluster with a given number. None occurs in an object by chance, so that
/// <see cref="FleetCopies"/> can replace them as text.</summary>
internal sealed record FleetNames(int Number)
{
    public const int PerNamespace = 10;
    public const int Nodes = 300;

    public string Cluster => $"kv{Number:d4}";

    public string Namespace => $"team{Number / PerNamespace:d3}";

    /// <summary>The members' IDs follow it.</summary>
    public ulong ClusterId => (0xf1ee7UL << 24) | ((ulong)Number << 8);

    public IPAddress Archiver => new([127, 88, (byte)(1 + (Number / 200)), (byte)(1 + (Number % 200))]);

    /// <summary>Takes the name of a cluster, or of a pod or host that begins with it.</summary>
    public static FleetNames Of(string name) => new(int.Parse(name.AsSpan(2, 4), provider: null));

    public static FleetNames OfArchiver(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        return new FleetNames(((bytes[2] - 1) * 200) + bytes[3] - 1);
    }

    public static string NodeName(int node) => $"node-{node:d3}";

    public string NodeOf(int member) => NodeName(((3 * Number) + member) % Nodes);

    public string PeerHostOf(int member) => $"{Cluster}-{member}.{Cluster}-peers.{Namespace}.svc.cluster.local";
}
