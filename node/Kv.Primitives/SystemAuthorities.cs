using System.Runtime.InteropServices;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Primitives;

/// <summary>.NET parses all CAs of the system for its first certificate chain, and again every five minutes, even if
/// the chain trusts none of them. That is most of the CPU time of an etcdctl call.</summary>
public static partial class SystemAuthorities
{
    private const string FileVariable = "SSL_CERT_FILE";
    private const string DirectoryVariable = "SSL_CERT_DIR";

    private static readonly string[] Variables = [FileVariable, DirectoryVariable];

    /// <summary>Leaves this process without the system's CAs for good, if all of them are roots. An intermediate CA
    /// among them may complete a chain to a root that the user has named. Call it before the first use of a
    /// certificate, and before other threads read the C library's environment.</summary>
    public static void Ignore()
    {
        if (SystemIntermediates.Exist(
            Environment.GetEnvironmentVariable(FileVariable), Environment.GetEnvironmentVariable(DirectoryVariable)))
        {
            return;
        }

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

    [LibraryImport("libc", EntryPoint = "getenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint GetVariable(string name);

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, nint value, int overwrite);

    [LibraryImport("libc", EntryPoint = "unsetenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int UnsetVariable(string name);
}
