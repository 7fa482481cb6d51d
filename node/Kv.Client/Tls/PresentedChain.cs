using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>The certificate of the other side of a connection, and the certificates that may link it to a trusted CA.
/// None of them is trusted by itself.</summary>
public sealed class PresentedChain
{
    /// <param name="sent">The certificates of the handshake, with the leaf first.</param>
    /// <param name="installed">Intermediate CAs that the administrator has installed on this machine.</param>
    public PresentedChain(IEnumerable<X509Certificate2> sent, IEnumerable<X509Certificate2> installed)
    {
        Sent = ParsedCertificate.ParseDistinct(sent);
        Installed = ParsedCertificate.ParseDistinct(installed);
    }

    public ParsedCertificate Leaf => Sent[0];

    public IReadOnlyList<ParsedCertificate> Sent { get; }

    public IReadOnlyList<ParsedCertificate> Installed { get; }

    /// <summary>Collects the certificates from the arguments of SslStream's validation callback. SslStream puts the
    /// certificates that it received into the extra store. Any other element of its chain is an installed one.
    /// </summary>
    public static PresentedChain OfHandshake(X509Certificate2 leaf, X509Chain chain)
    {
        ArgumentNullException.ThrowIfNull(chain);
        X509Certificate2[] sent = [leaf, .. chain.ChainPolicy.ExtraStore];
        X509Certificate2[] installed =
        [
            .. chain.ChainElements.Select(element => element.Certificate).Skip(1)
                .Where(element => !Array.Exists(sent, each => ParsedCertificate.AreSame(each, element))),
        ];
        return new PresentedChain(sent, installed);
    }
}
