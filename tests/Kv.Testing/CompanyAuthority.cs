namespace Kv.Testing;

/// <summary>A root CA with two intermediates, which writes certificates in the layouts of cert-manager and Vault.
/// A layout lists the contents of ca.crt and tls.crt, such as <c>R|LIU</c>:
/// <code>
///   L leaf ──► I issuing CA ──► U upper intermediate ──► R root
/// </code></summary>
public sealed class CompanyAuthority
{
    private readonly TestAuthority _root = new("root");
    private readonly TestAuthority _upper;
    private readonly TestAuthority _issuing;

    public CompanyAuthority()
    {
        _upper = new TestAuthority("upper", _root);
        _issuing = new TestAuthority("issuing", _upper);
    }

    /// <summary>The layouts in which tls.crt leads to a certificate in ca.crt.</summary>
    public static IEnumerable<string> CompleteLayouts =>
    [
        "R|LIU", "R|LIUR", "I|L", "I|LI", "I|LIUR", "U|LI", "U|LIU", "IUR|L", "RUI|L", "UR|LI", "RU|LI", "IR|LIU",
        "RI|L",
    ];

    /// <summary>Issues a certificate for servers and clients.</summary>
    /// <returns>The texts of ca.crt, tls.crt and tls.key.</returns>
    public (string Authorities, string Certificate, string Key) Issue(string layout, params string[] hosts)
    {
        TestCertificate leaf = _issuing.Issue("leaf", new TestCertificateOptions { Hosts = hosts });
        string[] files = [.. layout.Split('|').Select(letters => string.Concat(letters.Select(PemOf)))];
        return (files[0], files[1], leaf.KeyPem);

        string PemOf(char letter) => letter switch
        {
            'R' => _root.Pem,
            'U' => _upper.Pem,
            'I' => _issuing.Pem,
            _ => leaf.Certificate.ExportCertificatePem() + "\n",
        };
    }
}
