namespace Kv.Operator.Tests.Reconciling;

/// <summary>Strategies for injecting faults into calls.</summary>
internal static class Blows
{
    private static readonly Blow[] ForWrites =
        [Blow.Conflict, Blow.ServerFault, Blow.Busy, Blow.LostBefore, Blow.LostAfter, Blow.LostAfter];

    private static readonly Blow[] ForReads = [Blow.ServerFault, Blow.Busy, Blow.LostBefore];

    /// <summary>Crashes the operator at one in this many writes.</summary>
    public static Func<Call, Blow> Deaths(Random random, int inWrites) => call =>
        !call.IsWrite || random.Next(inWrites) != 0 ? Blow.None
        : random.Next(2) == 0 ? Blow.DiesBefore
        : Blow.DiesAfter;

    /// <summary>Injects a random fault into this percentage of calls.</summary>
    public static Func<Call, Blow> Storm(Random random, int percent) => call =>
    {
        if (random.Next(100) >= percent)
            return Blow.None;
        if (random.Next(10) == 0)
            return random.Next(2) == 0 ? Blow.DiesBefore : Blow.DiesAfter;
        Blow[] kinds = call.IsWrite ? ForWrites : ForReads;
        return kinds[random.Next(kinds.Length)];
    };

    /// <summary>Injects a fault into the first matching call only.</summary>
    public static Func<Call, Blow> Once(Func<Call, bool> isIt, Blow blow)
    {
        bool isOver = false;
        return call =>
        {
            if (isOver || !isIt(call))
                return Blow.None;
            isOver = true;
            return blow;
        };
    }

    /// <summary>Injects a fault into the nth write only, counting from 1.</summary>
    public static Func<Call, Blow> AtWrite(int number, Blow blow)
    {
        int count = 0;
        return call => call.IsWrite && ++count == number ? blow : Blow.None;
    }
}
