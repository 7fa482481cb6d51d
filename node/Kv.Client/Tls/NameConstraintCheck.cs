using System.Net;

namespace Kv.Client.Tls;

/// <summary>Checks the alternative names in a path against the name constraints of the CAs above them. As in Go, a
/// common name is never taken for a host name. One object serves all paths of a search, and limits their work.
/// </summary>
internal sealed class NameConstraintCheck
{
    private const int ComparisonsMax = 250_000;

    private long _comparisons;

    /// <param name="path">The leaf first, and the anchor last.</param>
    public string? FindFault(List<ParsedCertificate> path)
    {
        for (int level = 1; level < path.Count; level++)
        {
            if (path[level].NameConstraints is not { } constraints)
                continue;
            foreach (GeneralName name in path.Take(level).SelectMany(below => below.Names))
            {
                _comparisons += 1 + constraints.Permitted.Count + constraints.Excluded.Count;
                if (_comparisons > ComparisonsMax)
                    return $"x509: the name constraints need more than {ComparisonsMax} comparisons";
                if (FindViolation(name, constraints) is { } violation)
                {
                    return "x509: a root or intermediate certificate is not authorized to sign for this name: "
                        + $"{name.Describe()} {violation}";
                }
            }
        }

        return null;
    }

    private static string? FindViolation(GeneralName name, NameConstraints constraints)
    {
        if (Split(name) is not { } parts)
            return "cannot be matched against constraints";

        // A CA that permits only some names of one kind does not restrict the other kinds.
        List<GeneralName> permitted = constraints.Permitted.FindAll(pattern => pattern.Kind == name.Kind);
        if (permitted.Count > 0 && !permitted.Exists(pattern => Covers(pattern, parts)))
            return "is not permitted by any constraint";

        bool isExcluded = constraints.Excluded
            .Where(pattern => pattern.Kind == name.Kind)
            .Any(pattern => Covers(pattern, parts) || IsWildcardFor(parts.Domain, pattern.Text));
        return isExcluded ? "is excluded by a constraint" : null;
    }

    /// <summary>Returns null for a name that is not valid for its kind.</summary>
    private static NameParts? Split(GeneralName name) => name.Kind switch
    {
        NameKind.Address => new NameParts(Domain: "") { Address = name.Bytes },
        NameKind.Email => SplitEmail(name.Text),
        NameKind.Uri => SplitDomain(NameSyntax.FindDomainOfUri(name.Text)),
        _ => SplitDomain(name.Text),
    };

    private static NameParts? SplitEmail(string address) =>
        NameSyntax.SplitMailbox(address) is var (local, domain) ? new NameParts(domain) { Local = local } : null;

    private static NameParts? SplitDomain(string? domain) =>
        domain is not null && NameSyntax.IsDomain(domain) ? new NameParts(domain) : null;

    private static bool Covers(GeneralName pattern, NameParts name)
    {
        if (pattern.Kind == NameKind.Address)
            return IsInNetwork(name.Address, pattern.Bytes);
        if (pattern.Kind == NameKind.Email && NameSyntax.SplitMailbox(pattern.Text) is var (local, domain))
            return name.Local == local && name.Domain.Equals(domain, StringComparison.OrdinalIgnoreCase);
        return IsInDomain(name.Domain, pattern.Text);
    }

    /// <summary><c>example.com</c> covers itself and its subdomains, <c>.example.com</c> only the subdomains, and an
    /// empty pattern every name.</summary>
    private static bool IsInDomain(string name, string pattern)
    {
        if (!name.EndsWith(pattern, StringComparison.OrdinalIgnoreCase))
            return false;
        if (pattern.Length == 0 || pattern.Length == name.Length || pattern[0] == '.')
            return true;
        return name[^(pattern.Length + 1)] == '.';
    }

    /// <summary>A certificate for <c>*.example.com</c> would also be valid for an excluded <c>db.example.com</c>.
    /// </summary>
    private static bool IsWildcardFor(string name, string excluded)
    {
        int nameDot = name.IndexOf('.');
        int excludedDot = excluded.IndexOf('.');
        if (!name.StartsWith('*') || nameDot < 0 || excludedDot < 0)
            return false;
        return name.AsSpan(nameDot).Equals(excluded.AsSpan(excludedDot), StringComparison.OrdinalIgnoreCase);
    }

    private static bool IsInNetwork(byte[] address, byte[] networkAndMask)
    {
        int length = address.Length;
        if (networkAndMask.Length != 2 * length)
            return false;

        // An IPv4 address in IPv6 form does not belong to an ordinary IPv6 network, not even to ::/0.
        ReadOnlySpan<byte> network = networkAndMask.AsSpan(0, length);
        if (new IPAddress(address).IsIPv4MappedToIPv6 != new IPAddress(network).IsIPv4MappedToIPv6)
            return false;

        for (int index = 0; index < length; index++)
        {
            byte mask = networkAndMask[length + index];
            if ((address[index] & mask) != (network[index] & mask))
                return false;
        }

        return true;
    }

    /// <summary>The parts of an alternative name that constraints apply to.</summary>
    private sealed record NameParts(string Domain)
    {
        /// <summary>The part of an email address before the domain.</summary>
        public string Local { get; init; } = "";

        public byte[] Address { get; init; } = [];
    }
}
