using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Certificates;

/// <summary>The common name of a certificate. It is also the holder's etcd user, so it must not change once issued.
/// </summary>
/// <param name="Usual">The default name. It contains a space, so it cannot collide with a user in the spec.</param>
/// <param name="AsHostName">The name for an issuer that refuses the usual one. Vault's roles accept only host names by
/// default.</param>
internal sealed record CommonName(string Usual, string AsHostName)
{
    public static CommonName OfPeers(ClusterLayout layout) => Of(layout, "peer");

    public static CommonName OfMembers(ClusterLayout layout) => Of(layout, "member");

    public static CommonName OfAnyUser(ClusterLayout layout) => Of(layout, "user");

    public static CommonName OfUser(string user) => new(user, user);

    private static CommonName Of(ClusterLayout layout, string role) =>
        new($"{layout.Name} {role}", $"{layout.Name}-{role}");
}
