using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Computes the TLS settings in effect from spec.tls and status.tls. They lag behind the spec, because a
/// change takes several steps, which <see cref="Clusters.Planning.Rules.TlsRules"/> describes.</summary>
internal static class TlsInForce
{
    /// <summary>Returns the TLS state of the client and peer ports that the spec asks for.</summary>
    public static TlsRecord Wanted(V1KvCluster cluster)
    {
        TlsSpec? tls = SecuritySettings.TlsOf(cluster);
        TlsMode client = tls?.Client switch
        {
            null => TlsMode.Plain,
            { AllowPlainText: true } => TlsMode.TlsPreferred,
            _ => TlsMode.Tls,
        };
        return new TlsRecord(new TlsState(client), new TlsState(tls?.Peer is null ? TlsMode.Plain : TlsMode.Tls));
    }

    /// <summary>Returns the TLS state of the ports that the status records; null until the cluster has
    /// formed.</summary>
    public static TlsRecord? Recorded(KvClusterStatus? status) =>
        status?.Tls is { Client: { } client, Peer: { } peer } ? new TlsRecord(Read(client), Read(peer)) : null;

    /// <summary>Converts a port's TLS mode, and the step of any change of its certificate issuer, to its entry in
    /// status.tls.</summary>
    public static KvPortStatus Write(TlsState state) => new()
    {
        Mode = state.Mode.ToString(),
        IssuerStep = state.Step == IssuerStep.None ? null : state.Step.ToString(),
    };

    /// <summary>Returns the TLS settings for which the operator must maintain certificates while the ports are in the
    /// given state; null if neither port needs certificates.</summary>
    public static TlsSpec? Settings(V1KvCluster cluster, TlsRecord state)
    {
        TlsSpec? wanted = SecuritySettings.TlsOf(cluster);
        TlsSpec? before = cluster.Status?.Tls?.Settings;
        var settings = new TlsSpec
        {
            Client = Choose(wanted?.Client, before?.Client, state.Client, HasNewIssuer(wanted, before, TlsPort.Client)),
            Peer = Choose(wanted?.Peer, before?.Peer, state.Peer, HasNewIssuer(wanted, before, TlsPort.Peer)),
        };
        return settings is { Client: null, Peer: null } ? null : settings;
    }

    /// <summary>Whether the spec takes a port's certificates from another issuer or Secret than the one that the status
    /// records as in use. Turning TLS on or off does not count.</summary>
    public static bool HasNewIssuer(V1KvCluster cluster, TlsPort port) =>
        HasNewIssuer(SecuritySettings.TlsOf(cluster), cluster.Status?.Tls?.Settings, port);

    private static bool HasNewIssuer(TlsSpec? wanted, TlsSpec? before, TlsPort port) =>
        SourceOf(wanted, port) is { } next && SourceOf(before, port) is { } present && next != present;

    /// <summary>Chooses whether the spec's TLS settings or the earlier ones apply to a port. The earlier settings stay
    /// in force while TLS is being turned off, and during a change of the issuer until the members are to trust the new
    /// issuer too. Returns null if the port needs no certificates.</summary>
    /// <param name="wanted">The port's settings in the spec; null if the spec wants no TLS there.</param>
    /// <param name="before">The port's settings that the status records.</param>
    private static T? Choose<T>(T? wanted, T? before, TlsState state, bool hasNewIssuer)
        where T : class
    {
        if (wanted is null)
            return state.HasCertificates ? before : null;
        bool keepsOldIssuer = hasNewIssuer && state.UsesTls && state.Step != IssuerStep.Trusting;
        return keepsOldIssuer ? before : wanted;
    }

    /// <summary>Returns a text that identifies where a port's certificates come from; null if the settings have no TLS
    /// for that port.</summary>
    private static string? SourceOf(TlsSpec? tls, TlsPort port) => (port, tls) switch
    {
        (TlsPort.Client, { Client: { } side }) => SourceOf(side.Issuer, side.SecretName, side.IssuerRef),
        (TlsPort.Peer, { Peer: { } side }) => SourceOf(side.Issuer, side.SecretName, side.IssuerRef),
        _ => null,
    };

    /// <summary>Returns a text that identifies where a port's certificates come from, so that a change of the issuer
    /// can be detected. The text is empty for the operator's own CA.</summary>
    private static string SourceOf(CertificateIssuer issuer, string? secret, IssuerReference? reference) =>
        issuer switch
        {
            CertificateIssuer.Secret => $"Secret {secret}",
            CertificateIssuer.CertManager => $"{reference?.Kind} {reference?.Name}",
            _ => "",
        };

    private static TlsState Read(KvPortStatus port) => new(
        Enum.TryParse(port.Mode, out TlsMode mode) ? mode : TlsMode.TlsPreferred,
        Enum.TryParse(port.IssuerStep, out IssuerStep step) ? step : IssuerStep.None);
}
