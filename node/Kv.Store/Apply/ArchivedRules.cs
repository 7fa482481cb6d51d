using Etcdserverpb;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Tells a replay of the archive by which <see cref="EntryRules"/> the cluster has applied an entry. If the
/// rules matter for an entry, the log feed repeats its ID outside the header. Releases before 11.0.0 never do that for
/// such an entry, and ignore it when they read one.</summary>
public static class ArchivedRules
{
    /// <summary>Returns the entry as the archive must store it.</summary>
    public static ReadOnlySpan<byte> Mark(ReadOnlySpan<byte> entry)
    {
        if (!DependsOnRules(entry) || !LoggedRequest.TryParse(entry, out LoggedRequest request))
            return entry;

        var writer = new ProtoWriter(new byte[entry.Length + ProtoWriter.FieldBytesMax]);
        entry.CopyTo(writer.Take(entry.Length));
        writer.ExplicitNumber(InternalRaftRequest.IDFieldNumber, request.Id);
        return writer.WrittenSpan;
    }

    public static EntryRules Of(ReadOnlySpan<byte> archived)
    {
        bool lacksMark = DependsOnRules(archived)
            && LoggedRequest.TryParse(archived, out LoggedRequest request) && !request.RepeatsId;
        return lacksMark ? EntryRules.Release10 : EntryRules.Etcd;
    }

    private static bool DependsOnRules(ReadOnlySpan<byte> entry) =>
        LoggedRequest.FieldOf(entry) == InternalRaftRequest.AuthRoleGrantPermissionFieldNumber;
}
