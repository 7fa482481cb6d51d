using System.Net.Security;
using Kv.Client.Tls;
using Kv.Ctl.Terminals;
using Kv.Files;

namespace Kv.Server.Crypto;

/// <summary>Gives etcdctl the server's parsers, so that both accept the same certificates and keys.</summary>
public sealed class CertificateReader : ICertificateReader
{
    public TrustAnchors ReadAuthorities(string path) => CaFile.Read(path, UserFile.ReadBytes);

    public SslStreamCertificateContext ReadIdentity(string certificatePath, string keyPath) =>
        TlsIdentity.Read(certificatePath, keyPath, UserFile.ReadBytes).Context;
}
