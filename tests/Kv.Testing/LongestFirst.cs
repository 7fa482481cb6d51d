using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Testing;

/// <summary>Starts the slowest collections first, so that a phase does not end with one of them running alone. The
/// others follow by name, so that the same tests meet in every run.</summary>
/// <param name="slowest">Parts of the names of classes or collections, the slowest first.</param>
public abstract class LongestFirst(params string[] slowest) : ITestCollectionOrderer
{
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(
        IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : ITestCollection =>
    [
        .. testCollections.OrderBy(each => PlaceOf(each.TestCollectionDisplayName))
            .ThenBy(each => each.TestCollectionDisplayName, StringComparer.Ordinal),
    ];

    private int PlaceOf(string collection)
    {
        int place = Array.FindIndex(slowest, name => collection.Contains(name, StringComparison.Ordinal));
        return place < 0 ? slowest.Length : place;
    }
}
