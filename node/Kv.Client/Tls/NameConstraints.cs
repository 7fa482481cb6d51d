using System.Formats.Asn1;

namespace Kv.Client.Tls;

/// <summary>The names for which a CA may or may not issue certificates (RFC 5280 §4.2.1.10).
/// <code>
///   SEQUENCE { [0] permitted?, [1] excluded? }      each is a SEQUENCE OF SEQUENCE { name, ... }
/// </code></summary>
internal sealed class NameConstraints
{
    /// <exception cref="AsnContentException">The extension is malformed.</exception>
    public NameConstraints(AsnReader extension)
    {
        AsnReader lists = extension.ReadSequence();
        Permitted = ReadList(lists, field: 0);
        Excluded = ReadList(lists, field: 1);
        lists.ThrowIfNotEmpty();
        extension.ThrowIfNotEmpty();
        if (Permitted.Count + Excluded.Count == 0 && !HasUnknownKinds)
            throw new AsnContentException("the name constraints are empty");
    }

    public List<GeneralName> Permitted { get; }

    public List<GeneralName> Excluded { get; }

    /// <summary>Whether there are constraints that Go does not enforce, such as those on the subject.</summary>
    public bool HasUnknownKinds { get; private set; }

    private List<GeneralName> ReadList(AsnReader lists, int field)
    {
        List<GeneralName> patterns = [];
        var tag = new Asn1Tag(TagClass.ContextSpecific, field, isConstructed: true);
        if (!lists.HasData || lists.PeekTag() != tag)
            return patterns;

        AsnReader entries = lists.ReadSequence(tag);
        while (entries.HasData)
        {
            if (GeneralName.Read(entries.ReadSequence()) is not { } pattern)
                HasUnknownKinds = true;
            else if (IsValid(pattern))
                patterns.Add(pattern);
            else
                throw new AsnContentException("a name constraint is invalid");
        }

        return patterns;
    }

    private static bool IsValid(GeneralName pattern)
    {
        string text = pattern.Text;
        if (pattern.Kind == NameKind.Address)
            return pattern.Bytes.Length is 8 or 32 && IsMask(pattern.Bytes.AsSpan(pattern.Bytes.Length / 2));
        if (pattern.Kind == NameKind.Email && text.Contains('@'))
            return NameSyntax.SplitMailbox(text) is not null;
        if (pattern.Kind == NameKind.Uri && NameSyntax.IsAddress(text))
            return false;
        return text != "." && NameSyntax.IsDomain(text.StartsWith('.') ? text[1..] : text);
    }

    // A mask has only ones, followed by only zeros.
    private static bool IsMask(ReadOnlySpan<byte> mask)
    {
        if (mask.TrimStart(byte.MaxValue) is not [var mixed, .. var zeros])
            return true;
        return int.IsPow2(256 - mixed) && !zeros.ContainsAnyExcept((byte)0);
    }
}
