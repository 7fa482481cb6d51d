namespace Kv.Client.Tls;

/// <summary>Remembers which certificate has signed which. That never changes, and checking it is most of the work of a
/// verification. Many connections show the same certificate, and still more show the same intermediate CAs. Dates,
/// revocation and all other rules are checked again for each connection.</summary>
internal sealed class SignatureCache
{
    // About 350 KB. A stranger who fills the cache only causes the checks that would be made without it.
    internal const int CountMax = 1024;

    private readonly Lock _lock = new();
    private readonly HashSet<(string IssuerHash, string ChildHash)> _valid = [];

    internal int Count => _valid.Count;

    public bool IsSignedBy(ParsedCertificate issuer, ParsedCertificate child)
    {
        (string, string) pair = (issuer.Hash, child.Hash);
        lock (_lock)
        {
            if (_valid.Contains(pair))
                return true;
        }

        if (!child.Signature.IsBy(issuer))
            return false;

        lock (_lock)
        {
            if (_valid.Count >= CountMax)
                _valid.Clear();
            _valid.Add(pair);
        }

        return true;
    }
}
