using Kv.Client.Tls;

namespace Kv.Server.Crypto;

/// <summary>Reads a bundle of trusted CA certificates.</summary>
internal static class CaFile
{
    /// <exception cref="TlsFileException">The file is unreadable or contains no certificate.</exception>
    public static TrustAnchors Read(string path, Func<string, byte[]> read) => Parse([TlsFile.Read(path, read)]);

    /// <exception cref="TlsFileException">The file contains no certificate.</exception>
    public static TrustAnchors Parse(IReadOnlyList<TlsFile> files)
    {
        var anchors = new TrustAnchors(files[0].ReadCertificates());
        return anchors.Count > 0
            ? anchors
            : throw files[0].Lacks("failed to find any PEM data in the CA bundle");
    }
}
