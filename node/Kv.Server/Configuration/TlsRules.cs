using System.Net.Security;
using Kv.Primitives;
using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Validates the TLS settings, with etcd's error texts where they exist. As in etcd, settings that no URL uses
/// are not validated.</summary>
internal static class TlsRules
{
    /// <summary>Adds the errors that can be found without reading any file.</summary>
    public static void Check(Settings settings, TlsSettings tls, MemberSettings member)
    {
        CheckVersions(settings, tls, member);
        CheckListeners(tls, member, settings.Faults);
        if (UsesClientSide(tls, member))
            CheckSide("", tls.Client, tls.SelfSignedYears, settings.Faults);
        if (tls.Peer.IsUsed)
        {
            // Without a TLS listener there are no incoming certificates to verify.
            bool listens = member.ListenPeerUrls.Any(url => url.IsTls);
            TlsFiles peer = tls.Peer with { RequiresCertificates = tls.Peer.RequiresCertificates && listens };
            CheckSide("peer-", peer, tls.SelfSignedYears, settings.Faults);
        }
    }

    /// <summary>Reads the TLS files and adds any errors.</summary>
    public static void CheckFiles(
        TlsSettings tls, MemberSettings member, Func<string, byte[]> read, List<string> faults)
    {
        if (UsesClientSide(tls, member))
            CheckFiles("", "client-crl-file", tls.Client, read, faults);
        if (tls.Peer.IsUsed)
            CheckFiles("peer-", "peer-crl-file", tls.Peer, read, faults);
    }

    /// <summary>Adds warnings for settings that are valid but probably unintended.</summary>
    public static void AddNotices(TlsSettings tls, MemberSettings member, List<ConfigurationNotice> notices)
    {
        if (tls.Client is { IsAutomatic: true, IsGiven: true })
            notices.Add(new(LogLevel.Warning, "ignoring client auto TLS since certs given"));
        if (tls.Peer is { IsAutomatic: true, IsGiven: true })
            notices.Add(new(LogLevel.Warning, "ignoring peer auto TLS since certs given"));

        foreach (NodeUrl url in ClientUrls(member).Where(url => !url.IsTls))
        {
            AddPlaintextWarning(
                tls.Client, "scheme is http or unix while", "--client-cert-auth", ("client-url", url), notices);
        }
        foreach (NodeUrl url in member.ListenPeerUrls.Where(url => !url.IsTls))
        {
            AddPlaintextWarning(
                tls.Peer, "scheme is HTTP while", "--peer-client-cert-auth", ("peer-url", url), notices);
        }
    }

    private static IEnumerable<NodeUrl> ClientUrls(MemberSettings member) =>
        member.ListenClientUrls.Concat(member.ListenClientHttpUrls);

    private static bool UsesClientSide(TlsSettings tls, MemberSettings member) =>
        tls.Client.IsPresent && member.ServesClientsByTls;

    private static void CheckListeners(TlsSettings tls, MemberSettings member, List<string> faults)
    {
        foreach (NodeUrl url in ClientUrls(member).Where(url => url.IsTls && !tls.Client.IsPresent))
        {
            faults.Add(
                $"TLS key/cert (--cert-file, --key-file) must be provided for client url {url} with HTTPS scheme");
        }

        if (member.ListenMetricsUrls.Any(url => url.IsTls) && !tls.Client.IsPresent)
            faults.Add("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
        foreach (NodeUrl url in member.ListenPeerUrls.Where(url => url.IsTls && !tls.Peer.IsPresent))
        {
            faults.Add(
                $"cannot listen on TLS for {url}: KeyFile and CertFile are not presented " +
                "(--peer-cert-file, --peer-key-file)");
        }
    }

    private static void CheckVersions(Settings settings, TlsSettings tls, MemberSettings member)
    {
        (string min, string max) = (settings.Text("tls-min-version"), settings.Text("tls-max-version"));
        if (min == "TLS1.3" && max == "TLS1.2")
            settings.AddFaults("tls-min-version", $"min version ({min}) is greater than max version ({max})");

        IReadOnlyList<string> names = settings.List("cipher-suites");
        foreach (string name in names.Where(name => CipherSuiteNames.Find(name) is null))
            settings.AddFaults("cipher-suites", $"unexpected TLS cipher suite \"{name}\"");
        if (names.Count == 0)
            return;
        if (min == "TLS1.3")
            settings.AddFaults("cipher-suites", "cipher suites cannot be configured when only TLS1.3 is enabled");
        else if (UsesClientSide(tls, member) && !tls.CipherSuites.Any(IsHttp2Suite))
            settings.AddFaults("cipher-suites", MissingOfHttp2);
    }

    private const string MissingOfHttp2 =
        "http2: TLSConfig.CipherSuites is missing an HTTP/2-required AES_128_GCM_SHA256 cipher (need at least one of "
        + "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 or TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)";

    private static bool IsHttp2Suite(TlsCipherSuite suite) => suite
        is TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
        or TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256;

    private static void CheckSide(string side, TlsFiles files, long selfSignedYears, List<string> faults)
    {
        bool isPair = (files.Certificate.Length == 0) == (files.Key.Length == 0);
        if (!isPair)
        {
            faults.Add(
                $"--{side}cert-file, --{side}key-file: KeyFile and CertFile must both be present" +
                $"[key: {files.Key}, cert: {files.Certificate}]");
        }

        if ((files.OutgoingCertificate.Length == 0) != (files.OutgoingKey.Length == 0))
        {
            faults.Add(
                $"--{side}client-cert-file, --{side}client-key-file: ClientKeyFile and ClientCertFile must both be " +
                $"present or both absent: key: {files.OutgoingKey}, cert: {files.OutgoingCertificate}]");
        }

        if (files.RequiresCertificates && files.TrustedAuthorities.Length == 0)
            faults.Add($"--{side}client-cert-auth requires --{side}trusted-ca-file to verify certificates");
        if (files.AllowedNames.Count > 0 && files.AllowedHosts.Count > 0)
        {
            faults.Add(
                "AllowedCNs and AllowedHostnames are mutually exclusive " +
                $"(cns=[{Quote(files.AllowedNames)}], hostnames=[{Quote(files.AllowedHosts)}])");
        }

        if (!files.NeedsGenerating)
            return;
        if (files.ChecksClients)
        {
            faults.Add(
                $"--{side}auto-tls cannot be used with --{side}client-cert-auth or --{side}trusted-ca-file; set " +
                $"--{side}cert-file and --{side}key-file instead");
        }

        if (selfSignedYears == 0)
            faults.Add("--self-signed-cert-validity: selfSignedCertValidity is invalid,it should be greater than 0");
    }

    private static void CheckFiles(
        string side, string crl, TlsFiles files, Func<string, byte[]> read, List<string> faults)
    {
        bool isPair = files.Certificate.Length > 0 && files.Key.Length > 0;
        if (isPair)
            Check($"{side}cert-file", () => TlsIdentity.Read(files.Certificate, files.Key, read));
        if (files.OutgoingCertificate.Length > 0 && files.OutgoingKey.Length > 0)
        {
            Check(
                $"{side}client-cert-file", () => TlsIdentity.Read(files.OutgoingCertificate, files.OutgoingKey, read));
        }
        if (files.TrustedAuthorities.Length > 0)
            Check($"{side}trusted-ca-file", () => CaFile.Read(files.TrustedAuthorities, read));
        if (files.Revoked.Length > 0)
            Check(crl, () => RevokedCertificates.Read(files.Revoked, read));

        void Check(string flag, Action load)
        {
            try
            {
                load();
            }
            catch (TlsFileException fault)
            {
                faults.Add($"--{flag}: {fault.Message}");
            }
        }
    }

    private static void AddPlaintextWarning(
        TlsFiles files, string when, string flag, (string Key, NodeUrl Url) where, List<ConfigurationNotice> notices)
    {
        string url = where.Url.ToString();
        if (files.IsPresent)
        {
            string both = $"{when} key and cert files are present; ignoring key and cert files";
            notices.Add(new(LogLevel.Warning, both, where.Key, url));
        }

        if (files.RequiresCertificates)
        {
            notices.Add(new(
                LogLevel.Warning, $"{when} {flag} is enabled; ignoring client cert auth for this URL", where.Key, url));
        }
    }

    private static string Quote(IReadOnlyList<string> names) => string.Join(' ', names.Select(name => $"\"{name}\""));
}
