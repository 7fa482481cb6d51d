using System.Numerics;
using Authpb;

namespace Kv.Store;

/// <summary>Predicts the order of a role's permissions in etcd after one has been added. The order among equal start
/// keys decides what a later grant does (see <see cref="RolePermissions.Grant"/>), so it must be the same on all
/// members.
/// <para>etcd appends the permission, and sorts by start key with an unstable quicksort (pdqsort, since Go 1.19). A
/// list that is sorted but for its last item keeps the order of equal keys if it has up to 12 items, or at least 50.
/// Between those sizes, it is partitioned around pivots, and this class makes the same exchanges.</para></summary>
internal static class PermissionOrder
{
    private const int InsertionCountMax = 12;
    private const int PartitionCountMax = 49;

    // A partition is lopsided if its shorter side has less than an eighth of the items.
    private const int LopsidedPart = 8;

    // What the previous partition has found out about the items.
    private enum Prospect
    {
        MayBeSorted,
        Unsorted,
        Lopsided,
    }

    public static Permission[] Add(IEnumerable<Permission> sorted, Permission added)
    {
        Permission[] items = [.. sorted, added];
        if (items.Length <= PartitionCountMax)
            Partition(items, floor: null, Prospect.MayBeSorted);

        // This sorts the short runs that the partitions have left, and moves no item past an equal one.
        return [.. items.OrderBy(static each => each.Key, ByteStringOrder.Instance)];
    }

    /// <param name="floor">The item in front of these, which is above none of them.</param>
    private static void Partition(Span<Permission> items, Permission? floor, Prospect prospect)
    {
        if (items.Length <= InsertionCountMax || (prospect == Prospect.MayBeSorted && IsSorted(items)))
            return;
        if (prospect == Prospect.Lopsided)
            Scatter(items);

        Exchange(items, 0, FindPivot(items));
        Permission pivot = items[0];
        if (floor is not null && !IsBelow(floor, pivot))
        {
            int equalCount = MoveToFront(items[1..], each => !IsBelow(pivot, each), out _);
            Partition(items[(1 + equalCount)..], pivot, prospect);
            return;
        }

        int lowCount = MoveToFront(items[1..], each => IsBelow(each, pivot), out bool hasMoved);
        Exchange(items, 0, lowCount);

        // The pivot counts toward the high side. The shorter side starts afresh.
        int highCount = items.Length - lowCount;
        Prospect ofLonger = hasMoved ? Prospect.Unsorted : Prospect.MayBeSorted;
        if (Math.Min(lowCount, highCount) < items.Length / LopsidedPart)
            ofLonger = Prospect.Lopsided;
        Partition(items[..lowCount], floor, lowCount < highCount ? Prospect.MayBeSorted : ofLonger);
        Partition(items[(lowCount + 1)..], pivot, lowCount < highCount ? ofLonger : Prospect.MayBeSorted);
    }

    // Exchanges three items near the middle with others, which a xorshift generator picks. Older releases of Go have
    // another generator. Only a role in which very many permissions have one start key comes here.
    private static void Scatter(Span<Permission> items)
    {
        ulong state = (ulong)items.Length;
        ulong mask = BitOperations.RoundUpToPowerOf2(state + 1) - 1;
        int middle = items.Length / 4 * 2;
        for (int index = middle - 1; index <= middle + 1; index++)
        {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            Exchange(items, index, (int)(state & mask) % items.Length);
        }
    }

    // The pivot is the median of the items at the quartiles.
    private static int FindPivot(ReadOnlySpan<Permission> items)
    {
        int quarter = items.Length / 4;
        (int Index, Permission Item)[] samples =
            [(quarter, items[quarter]), (2 * quarter, items[2 * quarter]), (3 * quarter, items[3 * quarter])];
        return samples.OrderBy(static sample => sample.Item.Key, ByteStringOrder.Instance).ElementAt(1).Index;
    }

    // Exchanges the first misplaced item with the last one, until none is left. Returns the size of the front part.
    private static int MoveToFront(Span<Permission> items, Predicate<Permission> belongsInFront, out bool hasMoved)
    {
        hasMoved = false;
        (int front, int back) = (0, items.Length - 1);
        while (front <= back)
        {
            if (belongsInFront(items[front]))
            {
                front++;
            }
            else if (!belongsInFront(items[back]))
            {
                back--;
            }
            else
            {
                Exchange(items, front, back);
                hasMoved = true;
            }
        }

        return front;
    }

    private static bool IsSorted(ReadOnlySpan<Permission> items)
    {
        for (int index = 1; index < items.Length; index++)
        {
            if (IsBelow(items[index], items[index - 1]))
                return false;
        }

        return true;
    }

    private static bool IsBelow(Permission left, Permission right) =>
        ByteStringOrder.Instance.Compare(left.Key, right.Key) < 0;

    private static void Exchange(Span<Permission> items, int first, int second) =>
        (items[first], items[second]) = (items[second], items[first]);
}
