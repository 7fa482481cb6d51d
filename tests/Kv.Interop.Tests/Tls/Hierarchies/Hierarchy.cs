using Kv.Testing.Certificates;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>One generated case: the CAs that a member trusts, and the certificates that it is offered.</summary>
/// <param name="Sent">The leaf first.</param>
internal sealed record Hierarchy(
    int Number, IReadOnlyList<Issued> Trusted, IReadOnlyList<Issued> Sent, bool UsesTls12)
{
    public CertificateDraft Leaf => Sent[0].Draft;

    public override string ToString() =>
        $"hierarchy {Number}, TLS {(UsesTls12 ? "1.2" : "1.3")}"
        + string.Concat(Trusted.Select(each => $"\n  trusted {each.Draft}"))
        + string.Concat(Sent.Select(each => $"\n  sent    {each.Draft}"));
}

/// <summary>A signed certificate. A draft is signed only once, because each signature gives other bytes.</summary>
internal sealed record Issued(CertificateDraft Draft)
{
    public byte[] Bytes { get; } = Draft.Encode();
}
