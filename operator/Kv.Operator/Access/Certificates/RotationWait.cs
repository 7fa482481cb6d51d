using k8s.Models;
using Kv.Client.Tls;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Certificates;

/// <summary>What a step of a CA rotation waits for besides its delay, because the next step would cut clients off.
/// </summary>
/// <param name="Override">The value of the annotation <see cref="Names.RefuseClients"/> that ends the wait. It names
/// the new CA, so a value that is left from an earlier rotation has no effect.</param>
public abstract record RotationWait(string Override)
{
    /// <summary>How long the rotation from a lost CA waits for restarts. The members' certificates cannot be renewed
    /// meanwhile, and are valid for at least 30 more days when the wait begins.</summary>
    internal static readonly TimeSpan AfterLossMax = TimeSpan.FromDays(15);

    /// <summary>The end of a message for the status.</summary>
    private string Annotate => $"annotate the cluster with {Names.RefuseClients}={Override}";

    /// <summary>Returns what the present step waits for; null if it needs only its delay.</summary>
    /// <param name="settling">The delay between the steps of a rotation.</param>
    public static RotationWait? Of(ClusterLayout layout, AuthorityState state, DateTimeOffset now, TimeSpan settling)
    {
        if (state.IsSteady || layout.Tls?.Client is not { Issuer: CertificateIssuer.Operator } port)
            return null;

        string id = Thumbprints.Of((state.Next ?? state.Current).Certificate)[0][..8];
        (string oldTrust, string oldCertificates) = ($"old-trust-{id}", $"old-certificates-{id}");
        string? refused = layout.Cluster.GetAnnotation(Names.RefuseClients);
        if (refused == oldCertificates)
            return null;

        if (state.Previous is { } old)
        {
            bool mayBeInUse = port is { RequireClientCertificate: true } && now < old.NotAfter;
            return mayBeInUse
                ? new ForOldCertificates(oldCertificates, Thumbprints.Of(old.Certificate), state.StepAt, settling)
                : null;
        }

        // The wait for restarts ends by itself before the members' own certificates expire.
        bool isLost = !state.Current.CanSign;
        DateTimeOffset end = isLost ? state.StepAt + AfterLossMax : state.Current.NotAfter - AuthorityPlan.LeafLife;
        bool needsRestarts = !state.Current.CanCrossSign && refused != oldTrust && now < end;
        return needsRestarts ? new ForRestarts(oldTrust, isLost) : null;
    }

    /// <summary>Describes the step and the wait for the status. The text has no client's address, because it also
    /// becomes an event.</summary>
    public abstract string Describe();

    /// <summary>Step 1, if the old CA cannot sign the new one. A client that still trusts only the old CA would reject
    /// the members' new certificates. No member can see which CAs a client trusts, so a person must confirm.</summary>
    public sealed record ForRestarts(string Override, bool IsKeyLost) : RotationWait(Override)
    {
        public override string Describe() =>
            "CA rotation, step 1 of 2: waiting for a confirmation that all clients trust the new CA. The old CA " +
            $"cannot sign the new one, because {(IsKeyLost ? "its key is lost" : "its certificate forbids that")}. " +
            $"Restart the clients that read ca.crt only once, such as a Kubernetes API server, and then {Annotate}";
    }

    /// <summary>Step 2, until the members have seen no certificate from the old CA for a whole period.</summary>
    /// <param name="Authorities">The old CA's thumbprint. There can be several after a loss.</param>
    /// <param name="Since">When the last Secret got its new certificate.</param>
    public sealed record ForOldCertificates(
        string Override, IReadOnlyList<string> Authorities, DateTimeOffset Since, TimeSpan Period)
        : RotationWait(Override)
    {
        /// <summary>Why the members' lists of clients may be incomplete; empty if they are complete.</summary>
        public string Obstacle { get; init; } = "";

        public override string Describe() =>
            $"CA rotation, step 2 of 2: waiting for {(long)Period.TotalSeconds} seconds in which no client uses a " +
            $"certificate from the old CA. {(Obstacle.Length > 0 ? $"{Obstacle} " : "")}" +
            $"To cut such clients off, {Annotate}";
    }
}
