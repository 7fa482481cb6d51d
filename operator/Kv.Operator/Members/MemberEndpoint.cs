namespace Kv.Operator.Members;

/// <summary>How to reach a member. The operator connects to the pod's IP address, so it does not wait for DNS, and
/// verifies the certificate against the host name.</summary>
/// <param name="Member">The member's name.</param>
/// <param name="Address">The URL to connect to.</param>
/// <param name="Host">The host name for which the member's certificate must be valid.</param>
public sealed record MemberEndpoint(string Member, Uri Address, string Host)
{
    /// <summary>The CA bundle and client certificate; null without TLS.</summary>
    public TlsCredentials? Trust { get; init; }

    /// <summary>The user and token with which the operator logs in to the member; null if the operator uses no
    /// password.</summary>
    public MemberLogin? Login { get; init; }

    /// <summary>The networks that the member's IP address must be in for the operator to connect. If this is null,
    /// every address is allowed.</summary>
    public AddressRanges? Ranges { get; init; }
}

/// <summary>The CA bundle, client certificate and key, in PEM. Absent values are empty.</summary>
public sealed record TlsCredentials(string Authorities, string Certificate, string Key);
