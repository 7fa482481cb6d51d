namespace Kv.Operator.Api;

/// <summary>The parts of the CEL rules for spec.tlsProtection. Only an explicit value weakens a port, so the rules
/// refuse such a value unless the old spec had it too. They read the status, because the spec alone does not show
/// whether a port that it leaves out uses TLS.</summary>
internal static class TlsProtectionRules
{
    public const string DoesNotGuardPeers =
        $"{IsOff} || ({HasModes} && has(oldSelf.status.tls.peer) && has(oldSelf.status.tls.peer.mode) && " +
        "oldSelf.status.tls.peer.mode == 'Plain')";

    public const string DoesNotGuardClients =
        $"{IsOff} || ({HasModes} && has(oldSelf.status.tls.client) && has(oldSelf.status.tls.client.mode) && " +
        "oldSelf.status.tls.client.mode == 'Plain')";

    public const string KeepsPeerTls =
        $"!({NewTls} && has(self.spec.tls.peer) && has(self.spec.tls.peer.enabled)) || " +
        "self.spec.tls.peer.enabled || " +
        "(has(oldSelf.spec.tls) && has(oldSelf.spec.tls.peer) && has(oldSelf.spec.tls.peer.enabled) && " +
        "!oldSelf.spec.tls.peer.enabled)";

    public const string KeepsClientTls =
        $"!({NewTls} && has({New})) || (" +
        $"(!has({New}.enabled) || {New}.enabled || ({HasOld} && has({Old}.enabled) && !{Old}.enabled)) && " +
        $"(!has({New}.{Require}) || {New}.{Require} || ({HasOld} && has({Old}.{Require}) && !{Old}.{Require})) && " +
        $"(!has({New}.{Allow}) || !{New}.{Allow} || ({HasOld} && has({Old}.{Allow}) && {Old}.{Allow})))";

    private const string IsOff =
        "!has(oldSelf.spec) || !has(oldSelf.spec.tlsProtection) || !oldSelf.spec.tlsProtection";

    private const string HasModes = "has(oldSelf.status) && has(oldSelf.status.tls)";
    private const string NewTls = "has(self.spec) && has(self.spec.tls)";
    private const string New = "self.spec.tls.client";
    private const string Old = "oldSelf.spec.tls.client";
    private const string HasOld = $"has(oldSelf.spec.tls) && has({Old})";
    private const string Require = "requireClientCertificate";
    private const string Allow = "allowPlainText";
}
