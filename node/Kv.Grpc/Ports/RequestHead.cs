using System.Buffers;
using System.Globalization;
using System.Net;
using System.Text;

namespace Kv.Grpc;

/// <summary>Rewrites the head of an HTTP/1 request that Go accepts and Kestrel refuses: HTTP/1.0 without a length, a
/// repeated length, an unusual host, or a target that is not ASCII. Kestrel still validates the result.</summary>
internal static class RequestHead
{
    /// <summary>The length of a body whose end only Kestrel can find.</summary>
    public const long Unknown = long.MaxValue;

    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

    private static readonly SearchValues<char> AddressLetters = SearchValues.Create("0123456789abcdefABCDEF:.");

    private static readonly SearchValues<char> NameLetters =
        SearchValues.Create("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ!$&'()-._~");

    /// <param name="head">The request line and the headers, with the empty line that ends them.</param>
    public static byte[] Clean(ReadOnlySpan<char> head, out long bodyBytes)
    {
        var clean = new StringBuilder(head.Length);
        ReadOnlySpan<char> first = TakeLine(ref head);
        foreach (char letter in first)
            _ = char.IsAscii(letter) ? clean.Append(letter) : clean.Append(Uri.HexEscape(letter));

        long? length = null;
        bool isUnknown = false;
        for (ReadOnlySpan<char> line = TakeLine(ref head); !line.IsEmpty; line = TakeLine(ref head))
        {
            ReadOnlySpan<char> value = line[(line.IndexOf(':') + 1)..].Trim(" \t");
            if (line.StartsWith("Content-Length:", AnyCase))
            {
                bool isNumber = long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long number);
                if (isNumber && number == length)
                    continue;
                isUnknown |= !isNumber || length is not null;
                length = number;
            }
            else if (line.StartsWith("Host:", AnyCase) && !IsUsualHost(value))
            {
                line = $"Host: {ToUsualHost(value)}";
            }

            isUnknown |= line.StartsWith("Transfer-Encoding:", AnyCase)
                || (line.StartsWith("Connection:", AnyCase) && value.Contains("upgrade", AnyCase));
            clean.Append("\r\n").Append(line);
        }

        if (length is null && !isUnknown && first.EndsWith("HTTP/1.0", StringComparison.Ordinal))
            clean.Append("\r\nContent-Length: 0");
        bodyBytes = isUnknown ? Unknown : length ?? 0;
        return Encoding.Latin1.GetBytes(clean.Append("\r\n\r\n").ToString());
    }

    private static ReadOnlySpan<char> TakeLine(scoped ref ReadOnlySpan<char> rest)
    {
        ReadOnlySpan<char> line = rest[..rest.IndexOf('\n')];
        rest = rest[(line.Length + 1)..];
        return line is [.., '\r'] ? line[..^1] : line;
    }

    private static bool IsUsualHost(ReadOnlySpan<char> host)
    {
        int colon = host.LastIndexOf(':');
        if (colon > 0 && colon < host.Length - 1 && !host[(colon + 1)..].ContainsAnyExceptInRange('0', '9'))
            host = host[..colon];
        return host is ['[', _, _, _, .., ']']
            ? !host[1..^1].ContainsAnyExcept(AddressLetters)
            : !host.ContainsAnyExcept(NameLetters);
    }

    // Only the allow list of hosts reads the name, and no real host is called "invalid" (RFC 2606).
    private static string ToUsualHost(ReadOnlySpan<char> host)
    {
        string mended = IPAddress.IsValid(host) ? $"[{host}]" : host.TrimEnd(':').ToString();
        return IsUsualHost(mended) ? mended : "invalid";
    }
}
