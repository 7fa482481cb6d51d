using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Verifies an Ed25519 signature on a certificate. .NET has no API for that. On Linux, however, a
/// certificate's handle is an object of OpenSSL, which can do it.</summary>
internal static unsafe class Ed25519Signature
{
    private static readonly Lazy<nint> Library = new(Load);

    public static bool IsSupported => Library.Value != 0;

    public static bool IsBy(X509Certificate2 issuer, X509Certificate2 certificate)
    {
        if (!IsSupported)
            return false;

        var getPublicKey = (delegate* unmanaged<nint, nint>)Find("X509_get0_pubkey");
        var verify = (delegate* unmanaged<nint, nint, int>)Find("X509_verify");
        var clearErrors = (delegate* unmanaged<void>)Find("ERR_clear_error");
        nint key = getPublicKey(issuer.Handle);
        bool isValid = key != 0 && verify(certificate.Handle, key) == 1;

        // An error that stays in this thread's queue would be taken for an error of the next TLS call.
        clearErrors();
        GC.KeepAlive(issuer);
        GC.KeepAlive(certificate);
        return isValid;
    }

    private static nint Load()
    {
        if (!OperatingSystem.IsLinux())
            return 0;

        // The handles are valid only in the version that .NET has loaded. Its top four bits are the major version.
        long major = SafeEvpPKeyHandle.OpenSslVersion >> 28;
        string file = major == 1 ? "libcrypto.so.1.1" : $"libcrypto.so.{major}";
        return NativeLibrary.TryLoad(file, out nint library) ? library : 0;
    }

    private static nint Find(string name) => NativeLibrary.GetExport(Library.Value, name);
}
