using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.KubeConfigModels;

namespace Kv.Kubernetes.Configuration;

/// <summary>Runs a kubeconfig's exec plugin, which is a program that prints credentials. KubernetesClient prepares the
/// process, but this class runs it. The package's own runner would split arguments at spaces, pass no cluster
/// information, ignore the exit code, and leave a hanging program behind.</summary>
internal sealed class ExecPlugin(KubeConfigExec exec, JsonObject? cluster, TimeProvider time)
{
    private const string ClusterExtension = "client.authentication.k8s.io/exec";
    private static readonly string[] KnownVersions =
        ["client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1"];

    /// <summary>How long a credential plugin may run. The limit is generous, because a plugin may call a remote
    /// server.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(2);

    private string Name => $"The credential plugin {exec.Command}";

    /// <exception cref="KubeConfigException">The plugin cannot be run by this client.</exception>
    public static ExecPlugin From(
        KubeConfigExec exec, KubeConfigCluster cluster, byte[]? authorities, TimeProvider time)
    {
        if (string.IsNullOrEmpty(exec.Command))
            throw new KubeConfigException("The credential plugin of the kubeconfig has no command.");
        var plugin = new ExecPlugin(exec, exec.ProvideClusterInfo ? Describe(cluster, authorities) : null, time);
        if (!KnownVersions.Contains(exec.ApiVersion))
        {
            throw new KubeConfigException(
                $"{plugin.Name} has the unsupported apiVersion '{exec.ApiVersion}'. " +
                $"Supported versions: {string.Join(" and ", KnownVersions)}.");
        }

        foreach (var variable in exec.EnvironmentVariables ?? [])
            variable["value"] = variable.GetValueOrDefault("value") ?? "";
        return exec.InteractiveMode == "Always"
            ? throw new KubeConfigException($"{plugin.Name} requires an interactive terminal, which is not available.")
            : plugin;
    }

    public async Task<ExecCredentialResponse.ExecStatus> RunAsync(CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(RunMax, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        using var process = Start();
        try
        {
            process.StandardInput.Close();
            var output = process.StandardOutput.ReadToEndAsync(either.Token);
            var errors = process.StandardError.ReadToEndAsync(either.Token);
            await process.WaitForExitAsync(either.Token);
            string said = await errors;
            return process.ExitCode == 0
                ? Read(await output)
                : throw new KubeConfigException($"{Name} exited with code {process.ExitCode}: {said.Trim()}");
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw new KubeConfigException($"{Name} timed out after {RunMax.TotalSeconds} s.");
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }
    }

    private Process Start()
    {
        try
        {
            var process = k8s.KubernetesClientConfiguration.CreateRunnableExternalProcess(exec);
            var start = process.StartInfo;
            start.RedirectStandardInput = start.RedirectStandardError = true;
            start.Arguments = "";
            start.ArgumentList.Clear();
            foreach (string argument in exec.Arguments ?? [])
                start.ArgumentList.Add(argument);
            start.Environment["KUBERNETES_EXEC_INFO"] = new JsonObject
            {
                ["apiVersion"] = exec.ApiVersion,
                ["kind"] = "ExecCredential",
                ["spec"] = new JsonObject { ["interactive"] = false, ["cluster"] = cluster?.DeepClone() },
            }.ToJsonString();
            process.Start();
            return process;
        }
        catch (Exception exception) when (
            exception is Win32Exception or ArgumentException or k8s.Exceptions.KubeConfigException)
        {
            throw new KubeConfigException(
                $"{Name} cannot be run: {exception.Message}. {exec.InstallHint}".TrimEnd(), exception);
        }
    }

    private ExecCredentialResponse.ExecStatus Read(string output)
    {
        try
        {
            var answer = JsonSerializer.Deserialize<ExecCredentialResponse>(output, JsonSerializerOptions.Web);
            if (answer is not { Kind: "ExecCredential" } || answer.ApiVersion != exec.ApiVersion)
                throw new JsonException($"expected an ExecCredential with apiVersion {exec.ApiVersion}");
            var status = answer.Status ?? new();
            if (string.IsNullOrEmpty(status.ClientCertificateData) != string.IsNullOrEmpty(status.ClientKeyData))
                throw new JsonException("it must have both a certificate and a key, or neither");
            return status.IsValid() ? status : throw new JsonException("it has neither a token nor a certificate");
        }
        catch (JsonException exception)
        {
            throw new KubeConfigException(
                $"The output of the credential plugin {exec.Command} is invalid: {exception.Message}", exception);
        }
    }

    private static JsonObject Describe(KubeConfigCluster cluster, byte[]? authorities)
    {
        var described = new JsonObject { ["server"] = cluster.Server };
        if (cluster.TlsServerName is not null)
            described["tls-server-name"] = cluster.TlsServerName;
        if (cluster.SkipTlsVerify)
            described["insecure-skip-tls-verify"] = true;
        if (authorities is not null)
            described["certificate-authority-data"] = Convert.ToBase64String(authorities);
        if (cluster.ProxyUrl is not null)
            described["proxy-url"] = cluster.ProxyUrl;
        object? config = cluster.Extensions?.FirstOrDefault(each => each.Name == ClusterExtension)?.Extension;
        if (config is not null)
            described["config"] = JsonSerializer.SerializeToNode(config);
        return described;
    }
}
