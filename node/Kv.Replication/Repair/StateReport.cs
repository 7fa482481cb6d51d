using System.Buffers.Binary;
using Kv.Store;

namespace Kv.Replication;

/// <param name="RightsHash">See <see cref="AuthHashes.Rights"/>. Null from releases before 11.0.0.</param>
public sealed record StateHash(ulong Index, uint Hash, uint? RightsHash = null);

/// <summary>A member's <see cref="AppliedStates"/>, as it sends them to a peer. Numbers are big-endian. Releases before
/// 11.0.0 know only format 1, so a member sends format 2 only if the peer asks for it.
/// <code>
/// | 1 | is a copy (1 byte) | index (8) | hash (4) | index | hash | ...
/// | 2 | is a copy (1 byte) | index (8) | hash (4) | hash of the rights (4) | index | ...
/// </code></summary>
/// <param name="IsCopy">See <see cref="MemberMarks.IsCopy"/>.</param>
public sealed record StateReport(IReadOnlyList<StateHash> Hashes, bool IsCopy)
{
    public const int HashesMax = 257;

    private const byte FormatWithoutRights = 1;
    private const byte FormatWithRights = 2;
    private const int HeadBytes = 2;
    private const int RightsOffset = sizeof(ulong) + sizeof(uint);

    private bool HasRights => Hashes.All(static each => each.RightsHash is not null);

    /// <summary>Returns null for any other format, which then counts as no answer.</summary>
    public static StateReport? Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [FormatWithoutRights or FormatWithRights, 0 or 1, .. var rest])
            return null;
        bool hasRights = bytes[0] == FormatWithRights;
        int itemBytes = ItemBytes(hasRights);
        if (rest.Length % itemBytes != 0 || rest.Length > HashesMax * itemBytes)
            return null;

        var hashes = new List<StateHash>();
        for (; !rest.IsEmpty; rest = rest[itemBytes..])
        {
            uint hash = BinaryPrimitives.ReadUInt32BigEndian(rest[sizeof(ulong)..]);
            uint? rights = hasRights ? BinaryPrimitives.ReadUInt32BigEndian(rest[RightsOffset..]) : null;
            hashes.Add(new StateHash(BinaryPrimitives.ReadUInt64BigEndian(rest), hash, rights));
        }

        return new StateReport(hashes, IsCopy: bytes[1] == 1);
    }

    public StateReport WithoutRights() =>
        this with { Hashes = [.. Hashes.Select(static each => each with { RightsHash = null })] };

    public byte[] Encode()
    {
        int itemBytes = ItemBytes(HasRights);
        byte[] bytes = new byte[HeadBytes + (Hashes.Count * itemBytes)];
        (bytes[0], bytes[1]) = (HasRights ? FormatWithRights : FormatWithoutRights, IsCopy ? (byte)1 : (byte)0);
        for (int each = 0; each < Hashes.Count; each++)
        {
            Span<byte> place = bytes.AsSpan(HeadBytes + (each * itemBytes), itemBytes);
            BinaryPrimitives.WriteUInt64BigEndian(place, Hashes[each].Index);
            BinaryPrimitives.WriteUInt32BigEndian(place[sizeof(ulong)..], Hashes[each].Hash);
            if (Hashes[each].RightsHash is { } rights)
                BinaryPrimitives.WriteUInt32BigEndian(place[RightsOffset..], rights);
        }

        return bytes;
    }

    /// <summary>Compares at the newest of this report's indexes that the most members know. The rights count only if
    /// every report has them.</summary>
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

        bool comparesRights = reports.All(static report => report is null || report.HasRights);
        IEnumerable<MemberHash> hashes = members.Zip(reports, (member, report) => new MemberHash(
            member.Id, !member.IsLearner, HashOf(report?.At(index), comparesRights), report is { IsCopy: true }));
        return new HashVote([.. hashes]) { Subject = $"hash of revisions, users, roles and leases at index {index}" };
    }

    private static int ItemBytes(bool hasRights) => hasRights ? RightsOffset + sizeof(uint) : RightsOffset;

    private static uint? HashOf(StateHash? state, bool withRights) =>
        withRights && state?.RightsHash is { } rights ? AuthHashes.Append(state.Hash, rights) : state?.Hash;

    private StateHash? At(ulong index) => Hashes.FirstOrDefault(each => each.Index == index);
}
