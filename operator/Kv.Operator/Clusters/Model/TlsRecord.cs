namespace Kv.Operator.Clusters.Model;

public enum TlsPort
{
    Client,
    Peer,
}

/// <summary>What a port accepts. Members in neighboring modes can talk to each other, so a change passes through each.
/// </summary>
public enum TlsMode
{
    Plain,

    /// <summary>Both are accepted. The operator and the members use plain text.</summary>
    PlainPreferred,

    /// <summary>Both are accepted. The operator and the members use TLS.</summary>
    TlsPreferred,

    Tls,
}

/// <summary>The steps of a change of issuer. During the change, the members mount a temporary Secret that the operator
/// writes, called the bridge.</summary>
public enum IssuerStep
{
    None,

    /// <summary>The bridge is a copy of the old Secret, and the members restart to mount it.</summary>
    Copying,

    /// <summary>The new issuer's CA is added.</summary>
    Trusting,

    /// <summary>The certificate is replaced.</summary>
    Presenting,

    /// <summary>The members restart to mount the new Secret.</summary>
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

/// <summary>What the spec asks of one port.</summary>
public sealed record DesiredTls(TlsPort Port, TlsMode Mode)
{
    /// <summary>Whether the spec names another source of certificates than the one in force.</summary>
    public bool HasNewIssuer { get; init; }

    /// <summary>Whether the last step may cut off clients.</summary>
    public bool IsForced { get; init; }

    /// <summary>Whether the operator would have no way to authenticate in the desired mode.</summary>
    public bool LeavesNoLogin { get; init; }

    /// <summary>Whether KvUsers would need certificates that the operator cannot get from the new issuer.</summary>
    public bool LocksOutUsers { get; init; }

    /// <summary>The field in the spec.</summary>
    public string Field => Port == TlsPort.Client ? "spec.tls.client" : "spec.tls.peer";
}

/// <summary>A client that has recently used a port that accepts both kinds of connections.</summary>
/// <param name="Name">Its address, and its pod if that is known.</param>
public sealed record PortUser(string Name, bool HasTls, TimeSpan Absence);
