using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Configuration;

/// <summary>A credential printed by an exec plugin (client.authentication.k8s.io v1 and v1beta1). It is cached until
/// shortly before it expires, or until the server rejects it. Concurrent requests share one run of the plugin.
/// </summary>
internal sealed class ExecCredential(ExecPlugin plugin, TimeProvider time) : ICredential, IDisposable
{
    /// <summary>Generous, because a plugin may call a remote server.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(2);

    /// <summary>Tokens are refreshed early so that they do not expire while a request is in flight.</summary>
    private static readonly TimeSpan RefreshEarly = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _running = new(1);
    private volatile Known? _known;

    public async ValueTask<ClientIdentity> GetAsync(CancellationToken cancellationToken)
    {
        if (Fresh() is { } known)
            return known;

        await _running.WaitAsync(cancellationToken);
        try
        {
            if (Fresh() is { } another)
                return another;
            string output = await RunAsync(cancellationToken);
            var got = Read(output);
            _known = got;
            return got.Identity;
        }
        finally
        {
            _running.Release();
        }
    }

    public void Reject(ClientIdentity identity)
    {
        var known = _known;
        if (known is not null && Equals(known.Identity.Header, identity.Header))
            Interlocked.CompareExchange(ref _known, value: null, comparand: known);
    }

    public void Dispose() => _running.Dispose();

    private ClientIdentity? Fresh()
    {
        var known = _known;
        return known is not null && (known.Expires is null || time.GetUtcNow() + RefreshEarly < known.Expires)
            ? known.Identity
            : null;
    }

    private async Task<string> RunAsync(CancellationToken cancellationToken)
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
                ? await output
                : throw new KubeConfigException(
                    $"The credential plugin {plugin.Command} exited with code {process.ExitCode}: {said.Trim()}");
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw new KubeConfigException(
                $"The credential plugin {plugin.Command} timed out after {RunMax.TotalSeconds} s.");
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }
    }

    private Process Start()
    {
        var start = new ProcessStartInfo(plugin.Command, plugin.Arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in plugin.Environment)
            start.Environment[name] = value;
        start.Environment["KUBERNETES_EXEC_INFO"] = Question().ToJsonString();
        try
        {
            return Process.Start(start) ?? throw new InvalidOperationException("the process did not start");
        }
        catch (Exception failure) when (failure is System.ComponentModel.Win32Exception or InvalidOperationException)
        {
            string hint = plugin.InstallHint is null ? "" : $" {plugin.InstallHint}";
            throw new KubeConfigException(
                $"The credential plugin {plugin.Command} cannot be run: {failure.Message}.{hint}", failure);
        }
    }

    private JsonObject Question() => new()
    {
        ["apiVersion"] = plugin.ApiVersion,
        ["kind"] = "ExecCredential",
        ["spec"] = new JsonObject
        {
            ["interactive"] = false,
            ["cluster"] = plugin.Cluster?.DeepClone(),
        },
    };

    private Known Read(string output)
    {
        try
        {
            var answer = KubernetesJson.Deserialize<JsonObject>(output);
            if ((string?)answer["apiVersion"] != plugin.ApiVersion || (string?)answer["kind"] != "ExecCredential")
                throw new JsonException($"expected an ExecCredential with apiVersion {plugin.ApiVersion}");

            var status = answer["status"];
            string? token = (string?)status?["token"];
            string? certificate = (string?)status?["clientCertificateData"];
            string? key = (string?)status?["clientKeyData"];
            if (string.IsNullOrEmpty(token) && string.IsNullOrEmpty(certificate))
                throw new JsonException("it has neither a token nor a certificate");
            if (string.IsNullOrEmpty(certificate) != string.IsNullOrEmpty(key))
                throw new JsonException("it must have both a certificate and a key, or neither");

            var identity = new ClientIdentity(
                string.IsNullOrEmpty(token) ? null : FixedCredential.Bearer(token),
                string.IsNullOrEmpty(certificate) ? null : CertificateFileCredential.Load(certificate, key!));
            string? expires = (string?)status?["expirationTimestamp"];
            return new Known(identity, expires is null ? null : TimeConverter.Parse(expires));
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            throw new KubeConfigException(
                $"The output of the credential plugin {plugin.Command} is invalid: {failure.Message}", failure);
        }
    }

    private sealed record Known(ClientIdentity Identity, DateTimeOffset? Expires);
}
