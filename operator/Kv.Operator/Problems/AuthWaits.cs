namespace Kv.Operator.Problems;

/// <summary>The values of status.auth.message for waits that end without a person. Operators of earlier releases
/// write the same words, by which the plugin recognizes them.</summary>
internal static class AuthWaits
{
    /// <summary>This message outlasts the return of a quorum until the next pass over the users.</summary>
    public static string ForVoter(string cluster) =>
        $"No voting member of the cluster {cluster} answers the operator yet.";

    public static string ForIssuer(string cluster) => $"The cluster {cluster} is changing its issuer.";

    /// <summary>A change of the issuer takes a rollout, which is too long to hide that authentication is off.
    /// </summary>
    public static bool IsRoutine(HealthFacts facts) => facts.AuthObstacle == ForVoter(facts.Name) ||
        (facts.AuthObstacle == ForIssuer(facts.Name) && !facts.AwaitsAuthentication);
}
