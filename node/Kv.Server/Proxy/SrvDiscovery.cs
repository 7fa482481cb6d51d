using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Grpc.Discovery;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Proxy;

/// <summary>Finds a cluster's client endpoints in DNS. DNS responses can be forged, so by default an endpoint counts
/// only if it presents a trusted certificate for the domain.</summary>
/// <param name="service">Selects one of several clusters in the domain; may be empty.</param>
/// <param name="authorities">Null for the system's roots.</param>
internal sealed class SrvDiscovery(string domain, string service, TrustAnchors? authorities, ILogger log)
{
    /// <exception cref="IOException">The domain has no records.</exception>
    public async Task<ProxyTarget[]> FindAsync(bool isInsecure)
    {
        string suffix = service.Length > 0 ? $"-{service}._tcp.{domain}" : $"._tcp.{domain}";
        ProxyTarget[] secured = Lookup($"_etcd-client-ssl{suffix}");
        ProxyTarget[] all = [.. secured, .. Lookup($"_etcd-client{suffix}")];
        if (all.Length == 0)
        {
            throw new IOException(
                $"dns lookup errors: found no SRV records for _etcd-client-ssl{suffix} or _etcd-client{suffix}; "
                + "check --discovery-srv and the name server");
        }

        string[] urls = [.. all.Select(each => $"{(secured.Contains(each) ? "https" : "http")}://{each.Address}")];
        ProxyLog.Discovered(log, domain, urls);
        if (isInsecure)
            return all;

        foreach (ProxyTarget plain in all.Except(secured))
            ProxyLog.FailedToValidate(log, domain, plain.Address, "no TLS; pass --insecure-discovery to accept it");
        bool[] areTrusted = await Task.WhenAll(secured.Select(IsTrustedAsync));
        return [.. secured.Where((_, index) => areTrusted[index])];
    }

    private static ProxyTarget[] Lookup(string name) =>
        [.. SrvAnswer.Lookup(name).Select(record => new ProxyTarget(record))];

    private async Task<bool> IsTrustedAsync(ProxyTarget target)
    {
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = domain.TrimEnd('.'),
            CertificateChainPolicy = ChainPolicies.For(authorities),
            RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                FindFault(shown as X509Certificate2, chain, errors) is { } fault
                    ? throw new AuthenticationException(fault)
                    : true,
        };
        try
        {
            await using var tls = new SslStream(await target.ConnectAsync());
            using var limit = new CancellationTokenSource(ProxyTarget.ConnectMax);
            await tls.AuthenticateAsClientAsync(options, limit.Token);
            return true;
        }
        catch (Exception fault) when (fault is IOException or AuthenticationException or OperationCanceledException)
        {
            ProxyLog.FailedToValidate(log, domain, target.Address, HandshakeFaults.CauseOf(fault).Message);
            return false;
        }
    }

    private string? FindFault(X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is null || chain is null || !CertificateNames.MatchesHost(shown, domain.TrimEnd('.')))
            return $"x509: certificate is not valid for {domain}";
        if (authorities is not null)
            return authorities.FindFault(shown, chain, CertificateUse.Serving);
        return errors == SslPolicyErrors.None ? null : "the certificate is not trusted; set --trusted-ca-file";
    }
}
