using Kv.Store;

namespace Kv.Server.Gateway;

/// <summary>A request body exceeds the size limit or the remaining shared memory budget.</summary>
internal sealed class BodyTooLargeException(string reason) : Exception(reason)
{
    public static BodyTooLargeException Beyond(int bytesMax) =>
        new($"the JSON request body is larger than {bytesMax} bytes");

    /// <summary>The memory budget is exhausted. Uses the same text as gRPC calls rejected for overload.</summary>
    public static BodyTooLargeException Now() => new(KvErrorTable.Text(KvError.Overloaded));
}
