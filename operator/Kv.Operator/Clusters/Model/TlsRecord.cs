namespace Kv.Operator.Clusters.Model;

public enum TlsPort
{
    Client,
    Peer,
}

/// <summary>The kinds of connections that a port accepts. Members in neighboring modes can talk to each other, so
/// turning TLS on or off passes through each mode in order.</summary>
public enum TlsMode
{
    Plain,

    /// <summary>The port accepts both TLS and plain text. The operator and the members connect with plain
    /// text.</summary>
    PlainPreferred,

    /// <summary>The port accepts both TLS and plain text. The operator and the members connect with TLS.</summary>
    TlsPreferred,

    Tls,
}

/// <summary>The steps in which a TLS port changes to certificates from another issuer. During the change, the members
/// mount a temporary Secret that the operator writes, called the bridge.</summary>
public enum IssuerStep
{
    None,

    /// <summary>The operator copies the old certificate Secret into a temporary Secret, and the members restart to
    /// mount that copy.</summary>
    Copying,

    /// <summary>The operator adds the new issuer's CA to the temporary Secret, so that the members trust both
    /// issuers.</summary>
    Trusting,

    /// <summary>The operator replaces the certificate in the temporary Secret with one from the new issuer.</summary>
    Presenting,

    /// <summary>The members restart to mount the new issuer's Secret instead of the temporary Secret.</summary>
    Leaving,
}

public readonly record struct TlsState(TlsMode Mode, IssuerStep Step = IssuerStep.None)
{
    public bool HasCertificates => Mode != TlsMode.Plain;

    public bool AcceptsBoth => Mode is TlsMode.PlainPreferred or TlsMode.TlsPreferred;

    public bool UsesTls => Mode >= TlsMode.TlsPreferred;

    public bool MountsBridge => Step is IssuerStep.Copying or IssuerStep.Trusting or IssuerStep.Presenting;
}

public readonly record struct TlsRecord(TlsState Client, TlsState Peer)
{
    public TlsState Of(TlsPort port) => port == TlsPort.Client ? Client : Peer;

    public TlsRecord With(TlsPort port, TlsState state) =>
        port == TlsPort.Client ? this with { Client = state } : this with { Peer = state };
}

/// <summary>The TLS settings that the spec asks for on one port.</summary>
public sealed record DesiredTls(TlsPort Port, TlsMode Mode)
{
    /// <summary>Whether the spec names another source of certificates than the one in force.</summary>
    public bool HasNewIssuer { get; init; }

    /// <summary>Whether a user has allowed the last step of the TLS change, by an annotation, even if that step cuts
    /// off clients that still connect in the old way.</summary>
    public bool IsForced { get; init; }

    /// <summary>Whether the operator could no longer log in to the members in the desired TLS mode, because it would
    /// have neither a client certificate nor a password.</summary>
    public bool LeavesNoLogin { get; init; }

    /// <summary>Whether KvUsers would need certificates that the operator cannot get from the new issuer.</summary>
    public bool LocksOutUsers { get; init; }

    /// <summary>The path of the spec's field that configures TLS for this port.</summary>
    public string Field => Port == TlsPort.Client ? "spec.tls.client" : "spec.tls.peer";
}

/// <summary>A client that has recently used a port that accepts both TLS and plain text.</summary>
/// <param name="Name">The client's IP address, and the client's pod if that is known.</param>
/// <param name="Absence">How long ago the client last used the port.</param>
public sealed record PortUser(string Name, bool HasTls, TimeSpan Absence);
