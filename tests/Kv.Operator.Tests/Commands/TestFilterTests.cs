using System.Diagnostics;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Commands;

public sealed class TestFilterTests
{
    private const int ZeroTestsRan = 8;

    [Fact]
    public async Task Dotnet_test_fails_if_its_filter_matches_no_test()
    {
        string[] program = ["--root-directory", AppContext.BaseDirectory, "--test-modules", "Kv.Operator.Tests.dll"];
        var start = new ProcessStartInfo("dotnet", ["test", .. program, "--filter", "NoSuchClass"])
        {
            WorkingDirectory = ChartFiles.Root,
        };

        (int code, string output, string error) = await Tool.TryAsync(start, TimeSpan.FromMinutes(2));

        Assert.True(code == ZeroTestsRan, output + error);
    }
}
