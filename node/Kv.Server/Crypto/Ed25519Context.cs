using System.Net.Security;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Client.Tls;

namespace Kv.Server.Crypto;

/// <summary>Lets SslStream use an Ed25519 key. OpenSSL does the handshake and supports such keys, but .NET creates a
/// certificate context only for other types. So the context is created for a throwaway ECDSA certificate, and then
/// its OpenSSL objects and its chain are replaced.
/// <para>This relies on two private fields of .NET. If a new version renames them, loading the key fails with a
/// message, and so do the tests. Other key types never run this code.</para></summary>
internal static partial class Ed25519Context
{
    private const string Library = "libcrypto"; // located by the resolver that Ed25519 registers
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    /// <param name="chain">The certificate, then its issuers.</param>
    /// <exception cref="ArgumentException">The key belongs to another certificate.</exception>
    public static SslStreamCertificateContext Create(X509Certificate2Collection chain, string keyPem)
    {
        using var key = Ed25519.OfPrivate(EdwardsKey.ReadPrivate(Encoding.ASCII.GetBytes(keyPem)));
        if (!key.PublicBytes.AsSpan().SequenceEqual(chain[0].GetPublicKey()))
            throw new ArgumentException("The key does not match the certificate.", nameof(keyPem));

        // The names must be literals, so that the native compiler keeps the fields' metadata.
        Type type = typeof(SslStreamCertificateContext);
        SslStreamCertificateContext context = CreateThrowaway();
        if (type.GetField("KeyHandle", Private)?.GetValue(context) is not SafeHandle keyHandle
            || type.GetField("CertificateHandle", Private)?.GetValue(context) is not SafeHandle certificateHandle)
        {
            throw new NotSupportedException("this .NET version cannot use Ed25519 keys; use an ECDSA or RSA key");
        }

        Replace(keyHandle, key.DangerousGetHandle(), RetainKey, FreeKey);
        Replace(certificateHandle, chain[0].Handle, RetainCertificate, FreeCertificate);
        CertificateContexts.SetIssuers(context, [.. chain.Skip(1)]);
        return context;
    }

    // .NET caches OpenSSL contexts by this certificate's hash, so every identity needs a new one.
    private static SslStreamCertificateContext CreateThrowaway()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X509Certificate2 certificate = new CertificateRequest("CN=unused", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        return SslStreamCertificateContext.Create(certificate, additionalCertificates: null, offline: true);
    }

    // The handle owns one reference to its object, before and after.
    private static void Replace(SafeHandle handle, nint next, Func<nint, int> retain, Action<nint> free)
    {
        if (retain(next) != 1)
            throw new CryptographicException("OpenSSL could not add a reference.");
        nint old = handle.DangerousGetHandle();
        Marshal.InitHandle(handle, next);
        free(old);
    }

    [LibraryImport(Library, EntryPoint = "EVP_PKEY_up_ref")]
    private static partial int RetainKey(nint key);

    [LibraryImport(Library, EntryPoint = "EVP_PKEY_free")]
    private static partial void FreeKey(nint key);

    [LibraryImport(Library, EntryPoint = "X509_up_ref")]
    private static partial int RetainCertificate(nint certificate);

    [LibraryImport(Library, EntryPoint = "X509_free")]
    private static partial void FreeCertificate(nint certificate);
}
