using System.Diagnostics;

namespace Kv.Operator.Tests.Commands;

/// <summary>The sample that <see cref="RerunTests"/> runs. It hangs in the place that <c>HANG_IN</c> names.</summary>
public sealed class HangingTests(HangingTests.Setup setup) : IClassFixture<HangingTests.Setup>
{
    [Fact]
    public async Task Ends_at_once_unless_it_is_asked_to_hang()
    {
        await HangIfAskedAsync("test");

        Assert.True(setup.IsDone);
    }

    private static async Task HangIfAskedAsync(string place)
    {
        if (Environment.GetEnvironmentVariable("HANG_IN") != place)
            return;
        using var child = Process.Start("sh", ["-c", """echo $$ > "$FOLDER/child"; exec sleep 300"""]);
        await child.WaitForExitAsync();
    }

    public sealed class Setup : IAsyncLifetime
    {
        public bool IsDone { get; private set; }

        public async ValueTask InitializeAsync()
        {
            await HangIfAskedAsync("fixture");
            IsDone = true;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
