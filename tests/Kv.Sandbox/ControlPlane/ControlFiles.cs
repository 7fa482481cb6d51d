using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.ApiServer.Access;

namespace Kv.Sandbox.ControlPlane;

/// <summary>The startup files of the upstream Kubernetes binaries.</summary>
/// <param name="Key">The API server's TLS key, which also signs service account tokens.</param>
/// <param name="Tokens">The static token file.</param>
internal sealed record ControlFiles(string Certificate, string Key, string Authority, string Tokens, string Kubeconfig)
{
    public static ControlFiles Write(
        string directory,
        ServerCertificate certificate,
        Uri server,
        IReadOnlyList<(string Token, Identity Owner)> tokens)
    {
        string At(string name) => Path.Combine(directory, name);
        var files = new ControlFiles(
            At("server.crt"), At("server.key"), At("ca.crt"), At("tokens.csv"), At("kubeconfig"));
        using ECDsa key = certificate.Certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(files.Certificate, certificate.Certificate.ExportCertificatePem());
        File.WriteAllText(files.Key, key.ExportECPrivateKeyPem());
        File.WriteAllText(files.Authority, certificate.AuthorityPem);
        File.WriteAllLines(files.Tokens, tokens.Select(each =>
            $"{each.Token},{each.Owner.Name},{each.Owner.Name},\"{string.Join(',', each.Owner.Groups)}\""));
        Client.Kubeconfig.Write(files.Kubeconfig, server, certificate.AuthorityPem, tokens[0].Token);
        return files;
    }
}
