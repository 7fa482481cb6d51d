using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Certificates;

/// <summary>The common name of a certificate, in two forms. etcd takes the common name as the user name of the
/// certificate's holder, so the name must not change once it has been issued.</summary>
/// <param name="Usual">The default. For the cluster's own certificates it contains a space, so that it cannot collide
/// with a user in the spec.</param>
/// <param name="AsHostName">The name to use if an issuer refuses the usual name. For example, Vault's roles accept only
/// host names by default.</param>
internal sealed record CommonName(string Usual, string AsHostName)
{
    public static CommonName OfPeers(ClusterLayout layout) => Of(layout, "peer");

    public static CommonName OfMembers(ClusterLayout layout) => Of(layout, "member");

    public static CommonName OfAnyUser(ClusterLayout layout) => Of(layout, "user");

    public static CommonName OfUser(string user) => new(user, user);

    private static CommonName Of(ClusterLayout layout, string role) =>
        new($"{layout.Name} {role}", $"{layout.Name}-{role}");
}
