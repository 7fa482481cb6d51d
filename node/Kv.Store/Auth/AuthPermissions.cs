using Authpb;

namespace Kv.Store;

/// <summary>The merged permissions of a user's roles, as sorted disjoint intervals. A range is allowed if one interval
/// contains it. Built once per user and auth revision.</summary>
internal sealed class AuthPermissions
{
    public static readonly AuthPermissions None = new([]);

    private readonly List<KeyInterval> _read;
    private readonly List<KeyInterval> _write;

    public AuthPermissions(IEnumerable<Role> roles)
    {
        var read = new List<KeyInterval>();
        var write = new List<KeyInterval>();
        foreach (Permission permission in roles.SelectMany(role => role.KeyPermission))
        {
            var interval = KeyInterval.Of(permission.Key.Span, permission.RangeEnd.Span);
            KeyRights rights = RolePermissions.RightsOf(permission);
            if (rights.HasFlag(KeyRights.Read))
                read.Add(interval);
            if (rights.HasFlag(KeyRights.Write))
                write.Add(interval);
        }

        _read = KeyInterval.Merge(read);
        _write = KeyInterval.Merge(write);
    }

    public bool Covers(bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        List<KeyInterval> intervals = isWrite ? _write : _read;

        // The intervals are sorted and disjoint, so only the last one that starts at or before the key can contain the
        // range.
        int low = 0;
        int high = intervals.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (key.SequenceCompareTo(intervals[middle].Start) < 0)
                high = middle;
            else
                low = middle + 1;
        }

        return low > 0 && intervals[low - 1].Contains(key, rangeEnd);
    }
}
