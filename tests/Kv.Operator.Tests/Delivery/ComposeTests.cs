using System.Diagnostics;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Follows docs/start/docker.md in the real image, without a Docker engine.</summary>
[Collection(nameof(BuiltImages))] // The fixture removes all containers of the storage when it ends.
public sealed class ComposeTests(BuiltImages images) : IClassFixture<BuiltImages>
{
    [Fact]
    [OutsideGate("It downloads Compose. ImageTests runs a member in the same image.")]
    public async Task The_commands_for_Docker_run_three_members_and_then_one()
    {
        using var home = new TempDirectory();
        var timeout = TimeSpan.FromMinutes(5);
        string compose = await Tool.RunAsync(
            new ProcessStartInfo("bash", [$"{ChartFiles.Root}/tests/tools/get-compose.sh"]), timeout);
        string script = string.Join(
            '\n', ["source tests/tools/imitate-docker.sh", .. DocCommand.On("docs/start/docker.md")]);
        var start = new ProcessStartInfo(
            "unshare", ["--net", "--mount", "--pid", "--kill-child", "--mount-proc", "bash", "-euc", script])
        {
            WorkingDirectory = ChartFiles.Root,
            Environment = { ["HOME"] = home.Path, ["IMAGE"] = await images.MountAsync("node") },
        };
        start.Environment["PATH"] = $"{compose.Trim()}:{start.Environment["PATH"]}";

        Assert.Matches("(?s)^OK\nhello\nworld\n(.*http://m[123]:2379){3}.*OK\n$", await Tool.RunAsync(start, timeout));
    }
}
