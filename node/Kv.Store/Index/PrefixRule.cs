using System.Buffers;

namespace Kv.Store;

/// <summary>Splits a key into the prefixes under which its usage may be reported. A leading separator does not count as
/// a level. Kubernetes stores its resource types below "registry" or an API group, so if the last level has such a name
/// and is not the first, one more level is added:
/// <code>
/// depth 2    /registry/pods/    /registry/cert-manager.io/certificates/    /tenant-a/registry/pods/
/// </code></summary>
public readonly record struct PrefixRule(int Depth, byte Separator = (byte)'/')
{
    public const int DepthMax = 16;
    public const int LevelsMax = DepthMax + AddedLevelsMax;
    public const int PrefixBytesMax = 200;

    private const int AddedLevelsMax = 2;

    private static readonly SearchValues<byte> GroupBytes =
        SearchValues.Create("-.0123456789abcdefghijklmnopqrstuvwxyz"u8);

    /// <param name="lengths">Gets the lengths of the prefixes, shortest first.</param>
    /// <param name="isComplete">False if the key has too few levels, so that other keys may have deeper ones.</param>
    /// <returns>The number of prefixes.</returns>
    public int Split(ReadOnlySpan<byte> key, Span<int> lengths, out bool isComplete)
    {
        key = key[..Math.Min(key.Length, PrefixBytesMax)];
        (int count, int wanted) = (0, Depth);
        for (int from = key.StartsWith(Separator) ? 1 : 0; count < wanted; count++)
        {
            int length = key[from..].IndexOf(Separator);
            if (length < 0)
                break;
            ReadOnlySpan<byte> name = key.Slice(from, length);
            lengths[count] = from += length + 1;
            if (count > 0 && count + 1 == wanted && wanted < Depth + AddedLevelsMax && LeadsToTypes(name))
                wanted++;
        }

        isComplete = count == wanted;
        return count;
    }

    /// <summary>The first key after all that have the prefix; empty if there is none.</summary>
    public static byte[] EndOf(ReadOnlySpan<byte> prefix)
    {
        byte[] end = [.. prefix.TrimEnd(byte.MaxValue)];
        if (end.Length > 0)
            end[^1]++;
        return end;
    }

    private static bool LeadsToTypes(ReadOnlySpan<byte> name) =>
        (name.Contains((byte)'.') && !name.ContainsAnyExcept(GroupBytes)) || name.SequenceEqual("registry"u8);
}
