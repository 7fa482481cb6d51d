using Kv.Server.Heap;

namespace Kv.Node.Tests.Heap;

public sealed class HeapVariablesTests
{
    [Theory]
    [InlineData("DOTNET_GCHeapHardLimit", "10000000", true, false)]
    [InlineData("DOTNET_GCHeapHardLimitPercent", "0x4B", true, false)]
    [InlineData("DOTNET_GCHeapHardLimit", "0x0", false, false)]
    [InlineData("DOTNET_GCHeapHardLimit", "", false, false)]
    [InlineData("DOTNET_GCHeapHardLimit", "256MiB", false, true)]
    [InlineData("DOTNET_GCHeapHardLimit", " 10000000", false, true)]
    [InlineData("DOTNET_GCTotalPhysicalMemory", "-1", false, true)]
    [InlineData("DOTNET_ROOT", "/opt", false, false)]
    public void Only_a_hexadecimal_number_sets_a_limit(string name, string value, bool setsLimit, bool isIgnored)
    {
        var variables = new HeapVariables(new Dictionary<string, string> { [name] = value });

        Assert.Equal((setsLimit, isIgnored), (variables.SetsLimit, variables.Ignored.Contains((name, value))));
    }
}
