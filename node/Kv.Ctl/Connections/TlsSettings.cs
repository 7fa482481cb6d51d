using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Kv.Primitives;

namespace Kv.Ctl.Connections;

/// <summary>The certificates that the client trusts and presents.</summary>
internal sealed class TlsSettings
{
    // A short command reads its files only once.
    private const int FreshMilliseconds = 2000;

    private readonly TrustAnchors? _anchors;
    private readonly SslStreamCertificateContext? _identity;
    private readonly Func<SslStreamCertificateContext>? _readIdentity;
    private readonly long _readAt = Environment.TickCount64;
    private readonly bool _forbidsPlainText;
    private readonly string? _usualName;

    public TlsSettings(Arguments flags, CredentialFlags names, ICertificateReader files)
    {
        _forbidsPlainText = !flags.IsOn(names.PlainText);
        _usualName = files.ServerName;
        (string? certificate, string? key) = (PathOf(flags, names.Certificate), PathOf(flags, names.Key));
        if (certificate is null != key is null)
        {
            throw CommandException.BadArguments(
                $"KeyFile and CertFile must both be present[key: {key}, cert: {certificate}]");
        }

        try
        {
            _anchors = PathOf(flags, names.Authority) is { } path ? files.ReadAuthorities(path) : null;
            _readIdentity = certificate is null ? null : () => Complete(files.ReadIdentity(certificate, key!));
            _identity = _readIdentity?.Invoke();
        }
        catch (IOException failure)
        {
            throw CommandException.BadArguments(failure.Message);
        }
    }

    public bool HasCertificate => _identity is not null;

    public bool SkipsVerification { get; init; }

    /// <summary>The name that server certificates must have; null for the host of each endpoint.</summary>
    public string? ServerName { get; init; }

    /// <summary>Whether endpoints without a scheme use TLS.</summary>
    public bool IsRequested => _forbidsPlainText || _anchors is not null || _identity is not null || SkipsVerification;

    public SslClientAuthenticationOptions CreateOptions(string host) => new()
    {
        CertificateChainPolicy = ChainPolicies.For(_anchors),
        ClientCertificateContext = _identity,
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) => SkipsVerification
            || ChannelTls.RequireTrusted(
                ServerName ?? _usualName ?? host, _anchors, certificate, chain, errors, ReadInstalled),
    };

    /// <summary>Returns the certificate in the files if it has been replaced since the start, or else null.</summary>
    public SslStreamCertificateContext? FindRenewal()
    {
        if (_readIdentity is null || Environment.TickCount64 - _readAt < FreshMilliseconds)
            return null;
        try
        {
            SslStreamCertificateContext now = _readIdentity();
            return now.TargetCertificate.Thumbprint == _identity?.TargetCertificate.Thumbprint ? null : now;
        }
        catch (IOException)
        {
            return null; // the files are half written, or were pipes
        }
    }

    // Finding these takes a quarter of a short command's time, so it is left until a chain lacks a CA.
    private static X509Certificate2Collection ReadInstalled() => SystemAuthorities.HiddenIntermediates;

    /// <summary>Adds the intermediate CAs of the system that the certificate's file lacks.</summary>
    private SslStreamCertificateContext Complete(SslStreamCertificateContext identity)
    {
        X509Certificate2 leaf = identity.TargetCertificate;
        bool isComplete = _anchors is null || _anchors.IsEndOfChain(leaf)
            || (identity.IntermediateCertificates is [.., var last] && _anchors.IsEndOfChain(last));
        if (isComplete || ReadInstalled() is not { Count: > 0 } installed)
            return identity;
        return CertificateContexts.Create(leaf, identity.IntermediateCertificates, installed);
    }

    private static string? PathOf(Arguments flags, Flag flag) => flags.Text(flag) switch
    {
        "" when flags.Has(flag) => throw CommandException.BadArguments(
            $"empty string is passed to --{flag.Name} option"),
        "" => null,
        var path => path,
    };
}
