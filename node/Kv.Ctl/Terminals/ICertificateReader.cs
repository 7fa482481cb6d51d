using System.Net.Security;
using Kv.Grpc.Tls;

namespace Kv.Ctl.Terminals;

/// <summary>Loads TLS files. Both methods throw an <see cref="IOException"/> with a message for the user.</summary>
public interface ICertificateReader
{
    TrustAnchors ReadAuthorities(string path);

    SslStreamCertificateContext ReadIdentity(string certificatePath, string keyPath);
}
