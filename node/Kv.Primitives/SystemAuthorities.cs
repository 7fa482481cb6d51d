using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Primitives;

/// <summary>.NET parses all CAs of the system for its first certificate chain, and again every five minutes, even if
/// the chain trusts none of them. That is most of the CPU time of an etcdctl call.</summary>
public static partial class SystemAuthorities
{
    private const string FileVariable = "SSL_CERT_FILE";
    private const string DirectoryVariable = "SSL_CERT_DIR";

    private static readonly string[] Variables = [FileVariable, DirectoryVariable];

    private static Lazy<X509Certificate2Collection> _hiddenIntermediates = new(() => []);

    /// <summary>The intermediate CAs that <see cref="Hide"/> has kept from .NET. Such a CA may complete a chain to a
    /// root that the user has named. The first use reads all of the system's certificate files.</summary>
    public static X509Certificate2Collection HiddenIntermediates => _hiddenIntermediates.Value;

    /// <summary>Hides the system's CAs if all of them are roots.</summary>
    public static void Ignore()
    {
        if (!FindIntermediates().Any())
            Hide();
    }

    /// <summary>Leaves .NET without the system's CAs for good. Call it before the first use of a certificate, and
    /// before other threads read the C library's environment.</summary>
    public static void Hide()
    {
        _hiddenIntermediates = new(LoadIntermediates);

        // .NET reads the paths once. A program that this process starts must get the real ones.
        nint[] real = Array.ConvertAll(Variables, GetVariable);
        nint none = RawText.ToNative("/dev/null");
        foreach (string name in Variables)
            _ = SetVariable(name, none, overwrite: 1);
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        _ = store.Certificates;
        for (int i = 0; i < Variables.Length; i++)
            _ = real[i] == 0 ? UnsetVariable(Variables[i]) : SetVariable(Variables[i], real[i], overwrite: 1);
    }

    private static IEnumerable<byte[]> FindIntermediates() => SystemIntermediates.Find(
        Environment.GetEnvironmentVariable(FileVariable), Environment.GetEnvironmentVariable(DirectoryVariable));

    private static X509Certificate2Collection LoadIntermediates()
    {
        X509Certificate2Collection loaded = [];
        foreach (byte[] certificate in FindIntermediates())
        {
            try
            {
                loaded.Add(X509CertificateLoader.LoadCertificate(certificate));
            }
            catch (CryptographicException)
            {
                // .NET skips such a certificate too.
            }
        }

        return loaded;
    }

    [LibraryImport("libc", EntryPoint = "getenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint GetVariable(string name);

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, nint value, int overwrite);

    [LibraryImport("libc", EntryPoint = "unsetenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int UnsetVariable(string name);
}
