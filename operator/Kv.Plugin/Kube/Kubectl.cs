using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;

namespace Kv.Plugin.Kube;

/// <summary>Calls the API server through kubectl, so that every kind of login and proxy works as the user knows it.
/// </summary>
/// <param name="Flags">Choose the kubeconfig and the context.</param>
/// <param name="Namespace">Null for that of the context.</param>
internal sealed record Kubectl(string[] Flags, string? Namespace, CancellationToken Interrupted)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public Process Start(params string[] arguments)
    {
        string[] space = Namespace is null ? [] : [$"--namespace={Namespace}"];
        var start = new ProcessStartInfo("kubectl", [.. Flags, .. space, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardInputEncoding = new UTF8Encoding(false),
            StandardOutputEncoding = Encoding.UTF8,
        };
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception failure)
        {
            throw new PluginException($"cannot start kubectl: {failure.Message}");
        }
    }

    public Task<string> RunAsync(params string[] arguments) => SendAsync(null, arguments);

    public async Task<JsonNode> GetAsync(params string[] arguments) =>
        JsonNode.Parse(await RunAsync(["get", "--output=json", .. arguments]))!;

    /// <summary>Returns null if the object is missing or may not be read.</summary>
    public async Task<JsonNode?> FindAsync(params string[] arguments)
    {
        try
        {
            return await GetAsync(arguments);
        }
        catch (PluginException)
        {
            return null;
        }
    }

    public async Task<JsonNode> CreateAsync(JsonNode entity) =>
        JsonNode.Parse(await SendAsync(entity, ["create", "--output=json", "--filename=-"]))!;

    private async Task<string> SendAsync(JsonNode? input, string[] arguments)
    {
        using Process process = Start(arguments);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Interrupted);
        deadline.CancelAfter(Patience);
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(deadline.Token);
            Task<string> error = process.StandardError.ReadToEndAsync(deadline.Token);
            if (input is not null)
                await process.StandardInput.WriteAsync(input.ToJsonString());
            process.StandardInput.Close();
            await process.WaitForExitAsync(deadline.Token);
            Interrupted.ThrowIfCancellationRequested();
            return process.ExitCode == 0 ? await output : throw new PluginException(WithoutRetries(await error));
        }
        catch (OperationCanceledException) when (!Interrupted.IsCancellationRequested)
        {
            throw new PluginException($"kubectl {arguments[0]} did not end within {Patience.TotalMinutes} minutes");
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    // kubectl logs each retry before it prints the error.
    private static string WithoutRetries(string error) => string.Join('\n', error.Trim().Split('\n')
        .Where(line => line is not ['E', >= '0' and <= '9', ..]).DefaultIfEmpty(error.Trim()));
}
