using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Commands;

/// <summary>A sandbox with the demo cluster, started as a new user would: <c>up --detach</c>.</summary>
public sealed class DetachedSandbox : IAsyncLifetime
{
    internal SandboxProgram Program { get; } = new();

    /// <summary>The output of <c>up</c>.</summary>
    public string Said { get; private set; } = "";

    internal Kubectl Kubectl => Program.Kubectl;

    /// <summary>The first printed line that starts with the given text.</summary>
    public string LineOf(string program) => Said.Split('\n').Select(line => line.Trim()).First(
        line => line.StartsWith(program, StringComparison.Ordinal));

    public async ValueTask InitializeAsync()
    {
        (int code, Said) = await Program.RunAsync("up", "--detach");
        Assert.True(code == 0, Said);
    }

    public async ValueTask DisposeAsync()
    {
        await Program.RunAsync("down");
        Program.Dispose();
    }
}
