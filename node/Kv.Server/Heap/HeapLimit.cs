using Microsoft.Extensions.Logging;

namespace Kv.Server.Heap;

/// <summary>The limit of the heap, from which all other limits on memory derive: three quarters of the container's
/// limit, or else the machine's memory. It follows the container, unless the user has given the runtime a limit.
/// </summary>
internal static class HeapLimit
{
    private const string HardLimit = "GCHeapHardLimit";

    // The heap may use half of the address space that the runtime reserved at the start. That range cannot grow, and
    // fragmentation needs the other half.
    private const int AddressSpacePart = 2;

    // The runtime rounds its limit, so smaller changes of the container's limit are ignored.
    private const int StepBytes = 1 << 20;

    private static readonly Lock Gate = new();
    private static readonly List<Action<long>> Followers = [];

    // Read before Start adds the HeapReserve to the runtime's hard limit.
    private static long _bytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    private static ContainerLimit? _container;
    private static long _containerBytes;
    private static bool _isRuntimeBehind;

    // The log does not exist yet when Start finds these, so the first Update reports them.
    private static (string Name, string Value)[] _unreportedVariables = [];

    public static long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Call it once, when the server starts.</summary>
    public static void Start()
    {
        long bytes = Bytes;
        bool isLimited = ReadSetting(HardLimit) > 0;
        var variables = new HeapVariables(Environment.GetEnvironmentVariables());
        _container = variables.SetsLimit ? null : new ContainerLimit();
        _unreportedVariables = [.. variables.Ignored];

        // The container's limit as the runtime saw it at the start. It is not read again here, because it may have
        // changed since, or be unreadable for the moment.
        _containerBytes = isLimited ? bytes / 3 * 4 : bytes;

        // The threshold is nine tenths of the container, whatever limit a user has set.
        long raised = Math.Min(HeapReserve.EndOf(bytes), GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes);
        if (isLimited && raised > bytes)
            TrySetRuntime(raised);
    }

    /// <summary>Calls the action with the limit, now and after each change. The action must not block.</summary>
    public static void Follow(Action<long> resize)
    {
        lock (Gate)
        {
            Followers.Add(resize);
            resize(Bytes);
        }
    }

    /// <summary>Calls <paramref name="fit"/> with the options and the limit, at once and after each change.</summary>
    public static T Fitted<T>(T options, Action<T, long> fit)
    {
        Follow(bytes => fit(options, bytes));
        return options;
    }

    /// <summary>Reads the container's limit again. Call it from one thread.</summary>
    public static void Update(ILogger log)
    {
        foreach ((string name, string value) in _unreportedVariables)
            MemoryLog.IgnoredVariable(log, name, value, Bytes);
        _unreportedVariables = [];

        if (_container?.Read() is { } containerBytes && Math.Abs(containerBytes - _containerBytes) >= StepBytes)
        {
            (long wanted, long possible) = (containerBytes / 4 * 3, ReadSetting("GCRegionRange") / AddressSpacePart);
            (_containerBytes, _isRuntimeBehind) = (containerBytes, true);
            lock (Gate)
            {
                Volatile.Write(ref _bytes, possible > 0 ? Math.Min(wanted, possible) : wanted);
                Followers.ForEach(resize => resize(Bytes));
            }

            MemoryLog.Resized(log, containerBytes, Bytes);
            if (Bytes < wanted)
                MemoryLog.NeedsRestart(log, Bytes, wanted);
        }

        if (_isRuntimeBehind)
            _isRuntimeBehind = !TrySetRuntime(HeapReserve.EndOf(Bytes));
    }

    private static long ReadSetting(string name) =>
        GC.GetConfigurationVariables().GetValueOrDefault(name) as long? ?? 0;

    // The runtime refuses a limit below the heap's current size. HeapReserve then trims the heap, and Update retries.
    private static bool TrySetRuntime(long bytes)
    {
        HeapReserve.Start();
        try
        {
            AppContext.SetData(HardLimit, (ulong)bytes);
            GC.RefreshMemoryLimit();
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
