using System.Text.Json.Nodes;

namespace Kv.Primitives;

/// <summary>Versions in etcd's format, such as <c>3.7.1</c>. The cluster version is <c>not_decided</c> until it is
/// known.</summary>
public sealed record NodeVersions(string Server, string Cluster, string Storage)
{
    /// <summary>The response to <c>/version</c>, on the client port and on the peer port.</summary>
    public PlainResponse ToResponse() =>
        PlainResponse.Of(200, "application/json", new JsonObject
        {
            ["etcdserver"] = Server,
            ["etcdcluster"] = Cluster,
            ["storage"] = Storage,
        }.ToJsonString());
}
