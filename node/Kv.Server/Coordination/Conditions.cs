using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Server.Coordination;

/// <summary>Transaction comparisons used by locks and elections.</summary>
internal static class Conditions
{
    /// <summary>Holds if the key was created at the given revision. Revision 0 means that the key does not exist.
    /// </summary>
    public static Compare WasCreatedAt(ByteString key, long revision) => new()
    {
        Key = key,
        Target = Compare.Types.CompareTarget.Create,
        Result = Compare.Types.CompareResult.Equal,
        CreateRevision = revision,
    };
}
