using System.Formats.Asn1;
using System.Net;
using System.Text;

namespace Kv.Client.Tls;

/// <summary>The kinds of names that Go understands. Each value is the kind's tag in a certificate.</summary>
internal enum NameKind
{
    Email = 1,
    Dns = 2,
    Uri = 6,
    Address = 7,
}

/// <summary>A subject alternative name, or the pattern of a name constraint.</summary>
/// <param name="Bytes">ASCII text, or an IP address. In a constraint, the address is followed by its mask.</param>
internal sealed record GeneralName(NameKind Kind, byte[] Bytes)
{
    /// <summary>Empty for an IP address.</summary>
    public string Text { get; } = Kind == NameKind.Address ? "" : Encoding.ASCII.GetString(Bytes);

    /// <summary>Reads one name. Returns null for a kind that Go ignores, such as a directory name.</summary>
    /// <exception cref="AsnContentException">The name is malformed.</exception>
    public static GeneralName? Read(AsnReader reader)
    {
        Asn1Tag tag = reader.PeekTag();
        byte[] content = reader.PeekContentBytes().ToArray();
        reader.ReadEncodedValue();

        var kind = (NameKind)tag.TagValue;
        if (tag.TagClass != TagClass.ContextSpecific || tag.IsConstructed || !Enum.IsDefined(kind))
            return null;
        if (kind != NameKind.Address && !Ascii.IsValid(content))
            throw new AsnContentException("a name has characters outside of ASCII");
        return new GeneralName(kind, content);
    }

    /// <exception cref="AsnContentException">A name is malformed.</exception>
    public static List<GeneralName> ReadAlternativeNames(AsnReader sequence)
    {
        List<GeneralName> names = [];
        while (sequence.HasData)
        {
            if (Read(sequence) is not { } name)
                continue;
            if (name is { Kind: NameKind.Address, Bytes.Length: not (4 or 16) })
                throw new AsnContentException($"an IP address has {name.Bytes.Length} bytes");
            if (name.Kind == NameKind.Uri && NameSyntax.FindAuthorityOfUri(name.Text) is null)
                throw new AsnContentException("an alternative name is not a valid URI");
            names.Add(name);
        }

        return names;
    }

    /// <summary>Describes an alternative name for an error message.</summary>
    public string Describe() => Kind switch
    {
        NameKind.Address => $"IP address \"{new IPAddress(Bytes)}\"",
        NameKind.Dns => $"DNS name \"{Text}\"",
        NameKind.Uri => $"URI \"{Text}\"",
        _ => $"email address \"{Text}\"",
    };
}
