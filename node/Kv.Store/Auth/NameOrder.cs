using Google.Protobuf;

namespace Kv.Store;

/// <summary>Orders the names of users and roles as etcd does, by their bytes in UTF-8. The ordinal order of .NET puts
/// characters above U+FFFF too early.</summary>
public static class NameOrder
{
    public static IEnumerable<string> Sort(IEnumerable<string> names) =>
        names.OrderBy(ByteString.CopyFromUtf8, ByteStringOrder.Instance);
}
