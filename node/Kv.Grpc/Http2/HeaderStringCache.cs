using System.Text;

namespace Kv.Grpc.Http2;

/// <summary>Caches the header strings of a connection by their position in the request. Clients usually send the same
/// headers in the same order, so most requests allocate no strings.</summary>
internal sealed class HeaderStringCache
{
    // Enough for the headers of most clients. Further strings are not cached.
    private const int CountMax = 32;

    // Longer strings are not cached, because they would hold memory for the life of the connection.
    private const int LengthMax = 1024;

    private readonly string?[] _texts = new string?[CountMax];
    private int _next;

    /// <summary>Must be called at the start of each request.</summary>
    public void Restart() => _next = 0;

    /// <summary>Returns the request's next header name or value, decoded as Latin-1.</summary>
    public string Next(ReadOnlySpan<byte> bytes)
    {
        if (_next == CountMax || bytes.Length > LengthMax)
            return Encoding.Latin1.GetString(bytes);
        ref string? known = ref _texts[_next++];
        if (known is null || !Ascii.Equals(bytes, known))
            known = Encoding.Latin1.GetString(bytes);
        return known;
    }
}
