using Kv.Raft;
using Kv.Store;
using Kv.Wire;

namespace Kv.Replication;

/// <summary>The entry of a login holds its token, which must not leave the cluster. No replay needs it.</summary>
public static class LoginEntry
{
    private const int AuthenticateField = 1012;
    private const int NameField = 1;

    /// <summary>Overwrites all but the user's name in each login among <see cref="PackedEntries"/>.</summary>
    public static void Blank(Span<byte> packed)
    {
        for (var entry = new PackedEntries(packed); entry.MoveNext();)
        {
            if (entry.Type != EntryType.Normal || LoggedRequest.FieldOf(entry.Data) != AuthenticateField
                || !LoggedRequest.TryParse(entry.Data, out LoggedRequest request))
            {
                continue;
            }

            for (var reader = new ProtoReader(request.Body); reader.MoveNext();)
            {
                ReadOnlySpan<byte> value = reader.Span();
                if (reader.Field != NameField && packed.Overlaps(value, out int offset))
                    packed.Slice(offset, value.Length).Fill((byte)'*');
            }
        }
    }
}
