namespace Kv.Client.Tls;

/// <summary>An intermediate CA can require that one certificate policy runs through the whole path (RFC 5280 §6.1).
/// etcd asks for no particular policy, so this check needs only the set of policies that reach each level, and not the
/// standard's tree. As in Go, the anchor's own policies and restrictions do not count.</summary>
internal sealed class PolicyCheck
{
    private const string AnyPolicy = "2.5.29.32.0";
    private const string Fault = "x509: no valid chains built: the certificate policies are invalid";

    // The policies that the next certificate can continue. Null once a certificate has named no policy at all.
    private HashSet<string>? _open = [AnyPolicy];

    // Each of these counts down along the path, and its restriction applies from zero on.
    private int _untilPolicyIsRequired = CertificatePolicies.Never;
    private int _untilMappingIsInhibited = CertificatePolicies.Never;
    private int _untilAnyPolicyIsInhibited = CertificatePolicies.Never;

    /// <param name="path">The leaf first, and the anchor last.</param>
    public static string? FindFault(List<ParsedCertificate> path)
    {
        if (path.Count == 1)
            return null;

        var check = new PolicyCheck();
        for (int level = path.Count - 2; level > 0; level--)
        {
            if (!check.PassesIntermediate(path[level]))
                return Fault;
        }

        return check.PassesLeaf(path[0].Policies) ? null : Fault;
    }

    private bool PassesIntermediate(ParsedCertificate authority)
    {
        CertificatePolicies policies = authority.Policies;
        Narrow(policies, mayUseAnyPolicy: _untilAnyPolicyIsInhibited > 0 || authority.IsSelfIssued);
        if (!TryMap(policies.Mappings))
            return false;

        // A CA that has only changed its key is no further level.
        int step = authority.IsSelfIssued ? 0 : 1;
        _untilPolicyIsRequired = Math.Min(_untilPolicyIsRequired - step, policies.RequirePolicyAfter);
        _untilMappingIsInhibited = Math.Min(_untilMappingIsInhibited - step, policies.InhibitMappingAfter);
        _untilAnyPolicyIsInhibited = Math.Min(_untilAnyPolicyIsInhibited - step, policies.InhibitAnyPolicyAfter);
        return true;
    }

    private bool PassesLeaf(CertificatePolicies policies)
    {
        Narrow(policies, mayUseAnyPolicy: _untilAnyPolicyIsInhibited > 0);

        // The leaf is the last step of the countdown.
        bool isRequired = _untilPolicyIsRequired <= 1 || policies.RequirePolicyAfter == 0;
        return !isRequired || _open is { Count: > 0 };
    }

    /// <summary>Keeps the open policies that the certificate continues.</summary>
    private void Narrow(CertificatePolicies policies, bool mayUseAnyPolicy)
    {
        if (_open is not { } open || policies.Ids.Count == 0)
        {
            _open = null;
            return;
        }

        _open = [.. policies.Ids.Where(id => id != AnyPolicy && (open.Contains(id) || open.Contains(AnyPolicy)))];
        if (mayUseAnyPolicy && policies.Ids.Contains(AnyPolicy))
            _open.UnionWith(open);
    }

    /// <summary>Replaces open policies with the IDs that they have below a CA. Returns false for a forbidden mapping.
    /// </summary>
    private bool TryMap(List<(string Above, string Below)> mappings)
    {
        if (_open is not { } open)
            return true;

        _open = [.. open.Except(mappings.Select(mapping => mapping.Above))];
        if (_untilMappingIsInhibited <= 0)
            return true;

        foreach ((string above, string below) in mappings)
        {
            if (above == AnyPolicy || below == AnyPolicy)
                return false;
            if (open.Contains(above) || open.Contains(AnyPolicy))
                _open.Add(below);
        }

        return true;
    }
}
