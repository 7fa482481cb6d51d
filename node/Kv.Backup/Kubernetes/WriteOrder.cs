namespace Kv.Backup;

/// <summary>Orders the writes of objects, and divides them into transactions. Controllers run meanwhile, and act in
/// both directions: the garbage collector deletes an object whose owner is missing, and an owner's controller replaces
/// a missing claim or Secret with a new one. So an owner and its objects appear together wherever they fit.</summary>
internal static class WriteOrder
{
    private const int BatchObjects = 64;
    private const int BatchBytes = 1 << 20;

    // An object's turn is a revision, or one of these earlier ones.
    private const long DefinitionTurn = -2;
    private const long NamespaceTurn = -1;
    private const long PassiveTurn = 0;

    /// <summary>Returns each object after its owners and containers. Objects that own each other come last.</summary>
    public static List<LostObject> OwnersFirst(IReadOnlyList<LostObject> objects)
    {
        HashSet<LostObject> all = [.. objects];
        ILookup<LostObject, LostObject> dependents = objects
            .SelectMany(each => NeedsOf(each).Where(all.Contains), (dependent, need) => (dependent, need))
            .ToLookup(each => each.need, each => each.dependent);
        var missing = objects.ToDictionary(each => each, each => NeedsOf(each).Count(all.Contains));
        List<LostObject> order = [.. objects.Where(each => missing[each] == 0)];
        for (int at = 0; at < order.Count; at++)
            order.AddRange(dependents[order[at]].Where(each => --missing[each] == 0));
        return [.. order, .. objects.Where(each => missing[each] > 0)];
    }

    public static IEnumerable<LostObject> NeedsOf(LostObject lost) => lost.Containers.Concat(lost.Owners);

    /// <summary>Returns the transactions in which the objects that come back are written.</summary>
    public static IEnumerable<LostObject[]> BatchesOf(IReadOnlyList<LostObject> objects)
    {
        List<LostObject> order = OwnersFirst([.. objects.Where(each => each.IsPut)]);
        Dictionary<LostObject, Place> places = PlacesOf(order);
        List<LostObject> batch = [];
        foreach (IGrouping<long, LostObject> family in order.OrderBy(each => places[each].Turn)
            .ThenBy(each => places[each].Depth).ThenBy(each => !each.IsClaim)
            .GroupBy(each => places[each].Turn))
        {
            bool isNewFamily = true;
            foreach (LostObject lost in family)
            {
                // An API server must serve a CRD before its objects can be found as owners.
                bool endsDefinitions = isNewFamily && batch is [{ Resource: Resources.Definitions }, ..];
                if (batch.Count > 0 && (endsDefinitions || !Fits(batch, isNewFamily ? family : [lost])))
                {
                    yield return [.. batch];
                    batch.Clear();
                }

                batch.Add(lost);
                isNewFamily = false;
            }
        }

        if (batch.Count > 0)
            yield return [.. batch];
    }

    private static bool Fits(List<LostObject> batch, IEnumerable<LostObject> more) =>
        batch.Count + more.Count() <= BatchObjects && batch.Concat(more).Sum(each => (long)each.Bytes) <= BatchBytes;

    // The owner of an encrypted Secret is unknown, but it existed when the Secret was last written. So the Secret
    // follows all objects that existed then. Its own dependents follow it in the second round.
    private static Dictionary<LostObject, Place> PlacesOf(List<LostObject> order)
    {
        Dictionary<LostObject, Place> places = [];
        order.ForEach(each => places[each] = PlaceOf(each, places));
        var last = new Place(PassiveTurn, Depth: 0);
        foreach (LostObject lost in order.OrderBy(each => HidesOwners(each) ? each.Modified : each.Created)
            .ThenBy(HidesOwners))
        {
            if (HidesOwners(lost))
                places[lost] = last with { Depth = last.Depth + 1 };
            else
                last = Place.Later(last, places[lost]);
        }

        foreach (LostObject lost in order.Where(each => !HidesOwners(each)))
            places[lost] = PlaceOf(lost, places);
        return places;
    }

    private static bool HidesOwners(LostObject lost) => lost.Uid is null && Resources.IsPassive(lost.Resource)
        && !Resources.IsInEveryNamespace(lost.Resource, lost.Name);

    private static Place PlaceOf(LostObject lost, Dictionary<LostObject, Place> places)
    {
        long turn = lost.Resource switch
        {
            Resources.Definitions => DefinitionTurn,
            Resources.Namespaces => NamespaceTurn,
            _ when Resources.IsInEveryNamespace(lost.Resource, lost.Name) => NamespaceTurn,
            _ when lost.References.Count > 0 || Resources.IsPassive(lost.Resource) => PassiveTurn,
            _ => lost.Created,
        };
        return NeedsOf(lost).Where(places.ContainsKey)
            .Select(each => places[each] with { Depth = places[each].Depth + 1 })
            .Aggregate(new Place(turn, Depth: 0), Place.Later);
    }

    /// <param name="Turn">Objects with the same turn are a family.</param>
    /// <param name="Depth">The order within the family.</param>
    private readonly record struct Place(long Turn, int Depth)
    {
        public static Place Later(Place one, Place other) =>
            (one.Turn, one.Depth).CompareTo((other.Turn, other.Depth)) > 0 ? one : other;
    }
}
