namespace Kv.Operator.Tests.Reconciling;

/// <summary>Strategies for injecting faults into calls.</summary>
internal static class CallFaultStrategies
{
    private static readonly CallFault[] ForWrites =
        [CallFault.Conflict, CallFault.ServerFault, CallFault.Busy, CallFault.LostBefore, CallFault.LostAfter,
            CallFault.LostAfter];

    private static readonly CallFault[] ForReads = [CallFault.ServerFault, CallFault.Busy, CallFault.LostBefore];

    /// <summary>Crashes the operator at one in this many writes.</summary>
    public static Func<Call, CallFault> Deaths(Random random, int inWrites) => call =>
        !call.IsWrite || random.Next(inWrites) != 0 ? CallFault.None
        : random.Next(2) == 0 ? CallFault.DiesBefore
        : CallFault.DiesAfter;

    /// <summary>Injects a random fault into this percentage of calls.</summary>
    public static Func<Call, CallFault> Storm(Random random, int percent) => call =>
    {
        if (random.Next(100) >= percent)
            return CallFault.None;
        if (random.Next(10) == 0)
            return random.Next(2) == 0 ? CallFault.DiesBefore : CallFault.DiesAfter;
        CallFault[] kinds = call.IsWrite ? ForWrites : ForReads;
        return kinds[random.Next(kinds.Length)];
    };

    /// <summary>Injects a fault into the first matching call only.</summary>
    public static Func<Call, CallFault> Once(Func<Call, bool> isIt, CallFault fault)
    {
        bool isOver = false;
        return call =>
        {
            if (isOver || !isIt(call))
                return CallFault.None;
            isOver = true;
            return fault;
        };
    }

    /// <summary>Injects a fault into the nth write only, counting from 1.</summary>
    public static Func<Call, CallFault> AtWrite(int number, CallFault fault)
    {
        int count = 0;
        return call => call.IsWrite && ++count == number ? fault : CallFault.None;
    }
}
