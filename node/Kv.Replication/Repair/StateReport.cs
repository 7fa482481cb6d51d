using System.Buffers.Binary;
using Kv.Store;

namespace Kv.Replication;

public sealed record StateHash(ulong Index, uint Hash);

/// <summary>A member's <see cref="AppliedStates"/>, as it sends them to a peer. Numbers are big-endian.
/// <code>
/// | format (1 byte) | is a copy (1) | index (8) | hash (4) | index | hash | ...
/// </code></summary>
/// <param name="IsCopy">See <see cref="MemberMarks.IsCopy"/>.</param>
public sealed record StateReport(IReadOnlyList<StateHash> Hashes, bool IsCopy)
{
    public const byte Format = 1;
    public const int HashesMax = 257;

    private const int HeadBytes = 2;
    private const int HashBytes = sizeof(ulong) + sizeof(uint);

    /// <summary>Returns null for any other format, which then counts as no answer.</summary>
    public static StateReport? Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [Format, 0 or 1, .. var rest] || rest.Length % HashBytes != 0
            || rest.Length > HashesMax * HashBytes)
        {
            return null;
        }

        var hashes = new List<StateHash>();
        for (; !rest.IsEmpty; rest = rest[HashBytes..])
        {
            uint hash = BinaryPrimitives.ReadUInt32BigEndian(rest[sizeof(ulong)..]);
            hashes.Add(new StateHash(BinaryPrimitives.ReadUInt64BigEndian(rest), hash));
        }

        return new StateReport(hashes, IsCopy: bytes[1] == 1);
    }

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeadBytes + (Hashes.Count * HashBytes)];
        (bytes[0], bytes[1]) = (Format, IsCopy ? (byte)1 : (byte)0);
        for (int each = 0; each < Hashes.Count; each++)
        {
            Span<byte> place = bytes.AsSpan(HeadBytes + (each * HashBytes));
            BinaryPrimitives.WriteUInt64BigEndian(place, Hashes[each].Index);
            BinaryPrimitives.WriteUInt32BigEndian(place[sizeof(ulong)..], Hashes[each].Hash);
        }

        return bytes;
    }

    /// <summary>Compares at the newest of this report's indexes that the most members know.</summary>
    /// <param name="reports">One for each member, including this one. Null if the member has sent none.</param>
    public HashVote Compare(IReadOnlyList<ClusterMember> members, IReadOnlyList<StateReport?> reports)
    {
        (ulong index, int most) = (0, 0);
        foreach (StateHash own in Hashes)
        {
            int count = reports.Count(report => report?.At(own.Index) is not null);
            if (count > most || (count == most && own.Index > index))
                (index, most) = (own.Index, count);
        }

        IEnumerable<MemberHash> hashes = members.Select((member, each) =>
            new MemberHash(member.Id, !member.IsLearner, reports[each]?.At(index), reports[each] is { IsCopy: true }));
        return new HashVote([.. hashes]) { Subject = $"hash of revisions, users, roles and leases at index {index}" };
    }

    private uint? At(ulong index) => Hashes.FirstOrDefault(each => each.Index == index)?.Hash;
}
