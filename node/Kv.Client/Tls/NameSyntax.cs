using System.Buffers;
using System.Net;
using System.Text;

namespace Kv.Client.Tls;

/// <summary>Splits the names in certificates as Go does. <see cref="Uri"/> cannot do that, because it normalizes hosts
/// and treats schemes differently, and so it could find another host than etcd finds.</summary>
internal static class NameSyntax
{
    private const string LettersAndDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    private static readonly SearchValues<char> InScheme = SearchValues.Create(LettersAndDigits + "+-.");
    private static readonly SearchValues<char> InHost =
        SearchValues.Create(LettersAndDigits + "-._~!$&'()*+,;=:[]<>\"");
    private static readonly SearchValues<char> InUser = SearchValues.Create(LettersAndDigits + "-._~!$&'()*+,;=:%@");
    private static readonly SearchValues<char> InMailbox =
        SearchValues.Create(LettersAndDigits + "!#$%&'*+-/=?^_`{|}~.");

    /// <summary>Whether the text is empty, or consists of labels of visible characters, none of them empty.</summary>
    public static bool IsDomain(string text) =>
        text.Length == 0 || (!text.AsSpan().ContainsAnyExceptInRange('!', '~') && !text.Split('.').Contains(""));

    /// <summary>Whether the text is an IP address in its usual form. .NET also takes a plain number for one.</summary>
    public static bool IsAddress(string text) =>
        IPAddress.TryParse(text, out IPAddress? address) && (text.Contains(':') || address.ToString() == text);

    /// <summary>Returns the host and port of a URI. They are empty for a URI such as <c>urn:a:b</c>, and null for an
    /// invalid one.</summary>
    public static string? FindAuthorityOfUri(string uri)
    {
        string rest = uri.Split('#', 2)[0];
        if (rest.Any(char.IsControl))
            return null;
        rest = rest.Split('?', 2)[0];

        // A colon before the first slash must end a scheme.
        int colon = rest.Split('/', 2)[0].IndexOf(':');
        if (colon >= 0)
        {
            if (!char.IsAsciiLetter(rest[0]) || rest.AsSpan(0, colon).ContainsAnyExcept(InScheme))
                return null;
            rest = rest[(colon + 1)..];
            if (!rest.StartsWith('/'))
                return "";
        }

        if (!HasValidEscapes(rest))
            return null;
        return rest.StartsWith("//", StringComparison.Ordinal) ? WithoutUser(rest[2..].Split('/', 2)[0]) : "";
    }

    /// <summary>Returns the DNS name in a URI, or null if its host is missing or is an IP address.</summary>
    public static string? FindDomainOfUri(string uri)
    {
        if (FindAuthorityOfUri(uri)?.Split(':') is not { Length: <= 2 } hostAndPort)
            return null;
        string host = hostAndPort[0];
        bool isName = host.Length > 0 && !host.StartsWith('[') && !IsAddress(host);
        return isName && IsDomain(host) ? host : null;
    }

    /// <summary>Splits an email address, and removes the quotes and escapes from its local part. Returns null for an
    /// invalid address.</summary>
    public static (string Local, string Domain)? SplitMailbox(string address)
    {
        bool isQuoted = address.StartsWith('"');
        var local = new StringBuilder();
        int next = isQuoted ? 1 : 0;
        for (; next < address.Length; next++)
        {
            char character = address[next];
            bool isEnd = isQuoted ? character == '"' : !InMailbox.Contains(character);
            if (character == '\\' && next + 1 < address.Length)
                local.Append(address[++next]);
            else if (isEnd)
                break;
            else
                local.Append(character);
        }

        string separator = isQuoted ? "\"@" : "@";
        if (!address.AsSpan(next).StartsWith(separator))
            return null;
        string domain = address[(next + separator.Length)..];
        string name = local.ToString();
        bool isValidName = isQuoted ? !name.Any(char.IsControl) : !name.Split('.').Contains("");
        return isValidName && IsDomain(domain) ? (name, domain) : null;
    }

    private static string? WithoutUser(string authority)
    {
        int hostStart = authority.LastIndexOf('@') + 1;
        string host = authority[hostStart..];
        if (authority.AsSpan(0, hostStart).ContainsAnyExcept(InUser) || host.AsSpan().ContainsAnyExcept(InHost))
            return null;

        int colon = host.LastIndexOf(':');
        bool hasPort = colon > host.LastIndexOf(']');
        if (hasPort && host.AsSpan(colon + 1).ContainsAnyExceptInRange('0', '9'))
            return null;
        return IsDomain(host) ? host : null;
    }

    private static bool HasValidEscapes(string text) => text.Split('%').Skip(1)
        .All(escape => escape is [var high, var low, ..] && char.IsAsciiHexDigit(high) && char.IsAsciiHexDigit(low));
}
