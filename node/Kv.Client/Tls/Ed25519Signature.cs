using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Verifies an Ed25519 signature on a certificate. .NET has no API for that. On Linux, however, a
/// certificate's handle is an object of OpenSSL, which can do it.</summary>
internal static class Ed25519Signature
{
    private static readonly Lazy<OpenSsl?> Library = new(Load);

    private delegate nint GetPublicKey(nint certificate);

    private delegate int VerifyCertificate(nint certificate, nint key);

    private delegate void ClearErrors();

    public static bool IsSupported => Library.Value is not null;

    public static bool IsBy(X509Certificate2 issuer, X509Certificate2 certificate)
    {
        if (Library.Value is not { } library)
            return false;

        nint key = library.GetPublicKey(issuer.Handle);
        bool isValid = key != 0 && library.Verify(certificate.Handle, key) == 1;

        // An error that stays in this thread's queue would be taken for an error of the next TLS call.
        library.ClearErrors();
        GC.KeepAlive(issuer);
        GC.KeepAlive(certificate);
        return isValid;
    }

    private static OpenSsl? Load()
    {
        if (!OperatingSystem.IsLinux())
            return null;

        // The handles are valid only in the version that .NET has loaded. Its top four bits are the major version.
        long major = SafeEvpPKeyHandle.OpenSslVersion >> 28;
        if (!NativeLibrary.TryLoad(major == 1 ? "libcrypto.so.1.1" : $"libcrypto.so.{major}", out nint library))
            return null;
        return new OpenSsl(
            Find<GetPublicKey>("X509_get0_pubkey"),
            Find<VerifyCertificate>("X509_verify"),
            Find<ClearErrors>("ERR_clear_error"));

        T Find<T>(string name) => Marshal.GetDelegateForFunctionPointer<T>(NativeLibrary.GetExport(library, name));
    }

    private sealed record OpenSsl(GetPublicKey GetPublicKey, VerifyCertificate Verify, ClearErrors ClearErrors);
}
