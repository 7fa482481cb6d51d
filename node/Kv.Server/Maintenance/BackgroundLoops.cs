namespace Kv.Server.Maintenance;

/// <summary>Supervises the node's background loops. Each loop ends when the node stops or the loop is not needed.
/// </summary>
internal static class BackgroundLoops
{
    /// <summary>Waits for all loops to end. Loops handle their expected errors, so an exception is a bug and would
    /// leave the loop's work undone. It is passed to <paramref name="onFault"/> at once, which stops the node as for a
    /// failed lane.</summary>
    public static async Task RunAsync(Action<string, Exception> onFault, params Task[] loops)
    {
        await foreach (Task ended in Task.WhenEach(loops))
        {
            if (ended.Exception is { } fault)
                onFault("upkeep", fault.GetBaseException());
        }
    }
}
