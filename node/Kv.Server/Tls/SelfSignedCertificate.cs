using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Files;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>The self-signed certificate for auto TLS, stored in the data directory. It is regenerated only if it is
/// missing or has expired.</summary>
internal sealed class SelfSignedCertificate(string folder, TimeProvider time, ILogger log)
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";
    private const int DaysPerYear = 365;

    private readonly string _certificatePath = Path.Combine(folder, "cert.pem");
    private readonly string _keyPath = Path.Combine(folder, "key.pem");

    /// <summary>Generates the certificate and key if needed, and returns the settings with their paths filled in.
    /// </summary>
    /// <exception cref="IOException">The files cannot be written, or the existing files are invalid.</exception>
    public TlsFiles Complete(TlsFiles files, IEnumerable<NodeUrl> hosts, long years)
    {
        if (!UserFile.Exists(_certificatePath) || !UserFile.Exists(_keyPath) || IsExpired())
            Make([.. hosts.Where(url => !url.IsUnix).Select(url => url.Host)], years);
        return files with
        {
            Certificate = _certificatePath,
            Key = _keyPath,
            OutgoingCertificate = _certificatePath,
            OutgoingKey = _keyPath,
            IsSelfSigned = true,
        };
    }

    private bool IsExpired() =>
        TlsIdentity.Read(_certificatePath, _keyPath, UserFile.ReadBytes).Certificate.NotAfter <= time.GetLocalNow();

    private void Make(IReadOnlyList<string> hosts, long years)
    {
        // This may create the data directory too. .NET would apply a mode only to the last directory of the path.
        new RealDisk().CreateDirectory(folder);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = time.GetUtcNow();
        DateTimeOffset end = EndOf(now, years);
        using X509Certificate2 certificate = Request(key, hosts).CreateSelfSigned(now, end);

        // Delete the certificate first and write it last. After a crash in between, both files are regenerated, so they
        // always match.
        UserFile.Delete(_certificatePath);
        Write(_keyPath, key.ExportECPrivateKeyPem(), UserFile.OwnerOnly);
        Write(
            _certificatePath,
            certificate.ExportCertificatePem(),
            UserFile.OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        TlsLog.MadeCertificate(log, _certificatePath, _keyPath, end);
    }

    private static DateTimeOffset EndOf(DateTimeOffset now, long years)
    {
        double daysMax = Math.Floor((DateTimeOffset.MaxValue - now).TotalDays) - 1;
        return now.AddDays(Math.Min((double)years * DaysPerYear, daysMax));
    }

    private static CertificateRequest Request(ECDsa key, IReadOnlyList<string> hosts)
    {
        var request = new CertificateRequest("O=etcd", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts.Distinct())
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        // Mark it as a CA so that clients can use it as a trust root. Path length 0 forbids subordinate CAs.
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(
            [new Oid(ServerUse), new Oid(ClientUse)], critical: false));
        if (hosts.Count > 0)
            request.CertificateExtensions.Add(names.Build());
        return request;
    }

    private static void Write(string path, string text, UnixFileMode mode)
    {
        using FileStream file = UserFile.Create(path, mode);
        using var writer = new StreamWriter(file);
        writer.Write(text);
        writer.Write('\n');
        writer.Flush();
        file.Flush(flushToDisk: true);
    }
}
