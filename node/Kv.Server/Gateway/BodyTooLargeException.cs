using Kv.Store;

namespace Kv.Server.Gateway;

/// <summary>There is no room for a request: it is longer than any may be, or than what is left of the memory for
/// all.</summary>
internal sealed class BodyTooLargeException(string reason) : Exception(reason)
{
    public static BodyTooLargeException Beyond(int bytesMax) =>
        new($"the JSON request body is larger than {bytesMax} bytes");

    /// <summary>In the words in which calls are refused that are too many.</summary>
    public static BodyTooLargeException Now() => new(KvErrorTable.Text(KvError.Overloaded));
}
