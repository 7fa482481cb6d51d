using System.Reflection;
using System.Text.Json.Nodes;

namespace Kv.Primitives;

/// <summary>Versions in etcd's format, such as <c>3.7.1</c>. The cluster version is <c>not_decided</c> until it is
/// known.</summary>
public sealed record NodeVersions(string Server, string Cluster, string Storage)
{
    /// <summary>The header of <c>/version</c> on the client port that holds <see cref="Release"/>.</summary>
    public const string ReleaseHeader = "X-Kv-Release";

    /// <summary>The release of kv-node, such as <c>10.2.0</c>. Several releases can implement the same etcd version.
    /// </summary>
    public static string Release { get; } =
        typeof(NodeVersions).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    /// <summary>The response to <c>/version</c>, on the client port and on the peer port.</summary>
    public PlainResponse ToResponse() =>
        PlainResponse.Of(200, "application/json", new JsonObject
        {
            ["etcdserver"] = Server,
            ["etcdcluster"] = Cluster,
            ["storage"] = Storage,
        }.ToJsonString());
}
