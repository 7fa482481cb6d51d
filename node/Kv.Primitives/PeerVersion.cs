using System.Globalization;

namespace Kv.Primitives;

/// <summary>The major and minor version of a server, which determine compatibility between peers.</summary>
public readonly record struct PeerVersion(int Major, int Minor) : IComparable<PeerVersion>
{
    private const int Parts = 3;

    /// <summary>The version assumed for a peer that reports none.</summary>
    public static PeerVersion Unreported { get; } = new(2, 0);

    /// <summary>The oldest supported peer version.</summary>
    public static PeerVersion Oldest { get; } = new(3, 0);

    /// <summary>The first version with the current stream protocol.</summary>
    public static PeerVersion FirstWithStreams { get; } = new(2, 1);

    /// <summary>Parses <c>MAJOR.MINOR.PATCH</c>, with an optional suffix such as <c>-rc.0</c> or <c>+git</c>.
    /// </summary>
    public static bool TryParse(string text, out PeerVersion version)
    {
        version = default;
        int end = text.AsSpan().IndexOfAny('-', '+');
        string[] parts = (end < 0 ? text : text[..end]).Split('.');
        int[] numbers = new int[Parts];
        for (int at = 0; at < Parts; at++)
        {
            if (parts.Length != Parts
                || !int.TryParse(parts[at], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[at]))
            {
                return false;
            }
        }

        version = new PeerVersion(numbers[0], numbers[1]);
        return true;
    }

    /// <summary>The corresponding cluster version, MAJOR.MINOR.0.</summary>
    public Version ToCluster() => new(Major, Minor, 0);

    public int CompareTo(PeerVersion other) =>
        Major != other.Major ? Major.CompareTo(other.Major) : Minor.CompareTo(other.Minor);

    public static bool operator <(PeerVersion left, PeerVersion right) => left.CompareTo(right) < 0;

    public static bool operator >(PeerVersion left, PeerVersion right) => left.CompareTo(right) > 0;

    public static bool operator <=(PeerVersion left, PeerVersion right) => left.CompareTo(right) <= 0;

    public static bool operator >=(PeerVersion left, PeerVersion right) => left.CompareTo(right) >= 0;
}
