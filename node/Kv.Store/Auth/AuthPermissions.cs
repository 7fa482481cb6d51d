using System.Runtime.CompilerServices;
using Authpb;

namespace Kv.Store;

/// <summary>The merged permissions of a user's roles, as sorted disjoint intervals. A range is allowed if one interval
/// contains it. Built once per user and auth revision.</summary>
internal sealed class AuthPermissions
{
    public static readonly AuthPermissions None = new([]);

    // All users of a role share the keys of its intervals.
    private static readonly ConditionalWeakTable<Role, KeyInterval[]> IntervalsByRole = [];

    private readonly Role[] _roles;
    private readonly KeyInterval[] _read;
    private readonly KeyInterval[] _write;

    public AuthPermissions(Role[] roles)
    {
        _roles = roles;
        _read = KeyInterval.Merge(IntervalsOf(roles, KeyRights.Read));
        _write = KeyInterval.Merge(IntervalsOf(roles, KeyRights.Write));
    }

    public int IntervalCount => _read.Length + _write.Length;

    public bool Covers(bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        KeyInterval[] intervals = isWrite ? _write : _read;

        // The intervals are sorted and disjoint, so only the last one that starts at or before the key can contain the
        // range.
        int low = 0;
        int high = intervals.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (key.SequenceCompareTo(intervals[middle].Start.Span) < 0)
                high = middle;
            else
                low = middle + 1;
        }

        return low > 0 && intervals[low - 1].Contains(key, rangeEnd);
    }

    /// <summary>Whether etcd may refuse a range whose end is below its key, even with the right to that key. If a whole
    /// permission lies between the end and the key, etcd's search can stop there, depending on the shape of its tree.
    /// </summary>
    public bool MayEtcdRefuse(bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        foreach (KeyInterval held in IntervalsOf(_roles, isWrite ? KeyRights.Write : KeyRights.Read))
        {
            bool endsBeforeKey = held.End is { } end && end.Span.SequenceCompareTo(key) <= 0;
            if (endsBeforeKey && held.Start.Span.SequenceCompareTo(rangeEnd) >= 0)
                return true;
        }

        return false;
    }

    private static IEnumerable<KeyInterval> IntervalsOf(Role[] roles, KeyRights right) => roles.SelectMany(role =>
        IntervalsByRole.GetValue(role, static role => [.. role.KeyPermission.Select(KeyInterval.Of)])
            .Where((_, index) => RolePermissions.RightsOf(role.KeyPermission[index]).HasFlag(right)));
}
