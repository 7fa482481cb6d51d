using System.Formats.Asn1;

namespace Kv.Client.Tls;

/// <summary>The four extensions of a certificate that deal with policies (RFC 5280 §4.2.1.4, 5, 11 and 14). Each
/// "after" value counts the certificates below this one that are still exempt from the restriction.</summary>
internal sealed class CertificatePolicies
{
    public const int Never = int.MaxValue;

    /// <summary>The IDs of the policies under which the certificate was issued.</summary>
    public HashSet<string> Ids { get; } = [];

    /// <summary>The IDs under which a policy of the issuer appears in the certificates below this one.</summary>
    public List<(string Above, string Below)> Mappings { get; } = [];

    public int RequirePolicyAfter { get; private set; } = Never;

    public int InhibitMappingAfter { get; private set; } = Never;

    public int InhibitAnyPolicyAfter { get; private set; } = Never;

    /// <summary>Reads the extension, or returns false if it is not one of the four.</summary>
    /// <exception cref="AsnContentException">The extension is malformed.</exception>
    public bool TryRead(string id, AsnReader value)
    {
        switch (id)
        {
            case ExtensionIds.Policies:
                ReadIds(value.ReadSequence());
                return true;
            case ExtensionIds.PolicyMappings:
                ReadMappings(value.ReadSequence());
                return true;
            case ExtensionIds.PolicyConstraints:
                AsnReader fields = value.ReadSequence();
                RequirePolicyAfter = ReadOptionalCount(fields, field: 0);
                InhibitMappingAfter = ReadOptionalCount(fields, field: 1);
                return true;
            case ExtensionIds.InhibitAnyPolicy:
                InhibitAnyPolicyAfter = ReadCount(value, Asn1Tag.Integer);
                return true;
            default:
                return false;
        }
    }

    private static int ReadOptionalCount(AsnReader fields, int field)
    {
        var tag = new Asn1Tag(TagClass.ContextSpecific, field);
        return fields.HasData && fields.PeekTag() == tag ? ReadCount(fields, tag) : Never;
    }

    // Go ignores a negative count.
    private static int ReadCount(AsnReader reader, Asn1Tag tag)
    {
        if (!reader.TryReadInt64(out long count, tag))
            throw new AsnContentException("a policy constraint is out of range");
        return count is >= 0 and < Never ? (int)count : Never;
    }

    private void ReadIds(AsnReader policies)
    {
        while (policies.HasData)
        {
            if (!Ids.Add(policies.ReadSequence().ReadObjectIdentifier()))
                throw new AsnContentException("a policy appears twice");
        }
    }

    private void ReadMappings(AsnReader mappings)
    {
        while (mappings.HasData)
        {
            AsnReader pair = mappings.ReadSequence();
            Mappings.Add((pair.ReadObjectIdentifier(), pair.ReadObjectIdentifier()));
        }
    }
}
