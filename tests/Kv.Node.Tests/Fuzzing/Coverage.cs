using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Loader;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>Reads the branch counters of assemblies that tests/tools/fuzz.sh has instrumented with SharpFuzz. Without
/// that, no input ever reaches anything new.</summary>
internal sealed unsafe class Coverage
{
    private const int CounterCount = 1 << 16;

    private static readonly byte* Counters = (byte*)NativeMemory.AllocZeroed(CounterCount);

    // For each branch, one bit for each power of two that its counter has reached.
    private readonly byte[] _seen = new byte[CounterCount];

    public int Branches { get; private set; }

    public static void Reset() => NativeMemory.Clear(Counters, CounterCount);

    // Instrumented code needs the counters from its first instruction on.
    [ModuleInitializer]
    internal static void Connect()
    {
        if (Environment.GetEnvironmentVariable("KV_FUZZ_COUNTERS") is not { } library)
            return;
        AssemblyLoadContext.Default.LoadFromAssemblyPath(library)
            .GetType("SharpFuzz.Common.Trace", throwOnError: true)!
            .GetField("SharedMem")!
            .SetValue(null, Pointer.Box(Counters, typeof(byte*)));
    }

    /// <summary>Whether the code since <see cref="Reset"/> took a new branch, or one much more often than before.
    /// </summary>
    public bool HasGrown()
    {
        bool hasGrown = false;
        var counters = new ReadOnlySpan<byte>(Counters, CounterCount);
        for (int at = 0; counters[at..].IndexOfAnyExcept((byte)0) is >= 0 and var zeros; at++)
        {
            at += zeros;
            byte bit = (byte)(1 << BitOperations.Log2(counters[at]));
            hasGrown |= (_seen[at] & bit) == 0;
            Branches += _seen[at] == 0 ? 1 : 0;
            _seen[at] |= bit;
        }

        return hasGrown;
    }
}
