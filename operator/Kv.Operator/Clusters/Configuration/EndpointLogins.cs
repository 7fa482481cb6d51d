using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Finds the endpoints that have a login in their URL. Any user who may view the object can read such a
/// password, and the operator never uses it.</summary>
internal static class EndpointLogins
{
    public const string Problem =
        "An endpoint in the spec has a login in its URL, where any user who can view the object can read it. Remove " +
        "the part before the @, change that password, and name a Secret with the credentials.";

    public static IEnumerable<string> In(KvClusterSpec spec)
    {
        SnapshotSource? source = spec.Bootstrap?.FromSnapshot;
        SnapshotDestination?[] destinations =
        [
            spec.Snapshots?.Destination, spec.Snapshots?.CopyTo, spec.Upgrade?.Destination, spec.Archive?.Destination,
            spec.Standby?.Destination, source?.Newest?.Destination, source?.Archive?.Destination,
            .. spec.AllowedSnapshotDestinations ?? [],
        ];
        return destinations.SelectMany(In).Concat(WithLogin(
        [
            source?.Location?.S3?.Endpoint, source?.Location?.Gcs?.Endpoint, source?.Location?.Azure?.Endpoint,
            .. spec.Bootstrap?.FromEtcd?.Endpoints ?? [],
        ]));
    }

    public static IEnumerable<string> In(SnapshotDestination? destination) =>
        WithLogin([destination?.S3?.Endpoint, destination?.Gcs?.Endpoint, destination?.Azure?.Endpoint]);

    private static IEnumerable<string> WithLogin(string?[] endpoints) =>
        endpoints.OfType<string>().Where(UrlLogins.AreIn);
}
