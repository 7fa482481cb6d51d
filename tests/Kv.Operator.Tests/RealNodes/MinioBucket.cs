using System.Net;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Processes;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A bucket in a MinIO that pods can reach.</summary>
internal sealed class MinioBucket : IAsyncDisposable
{
    public const string Name = "backups";
    public const string SecondName = "backups-west";
    public const string Id = "tester";
    public const string Secret = "not-a-secret";

    /// <summary>The arguments for kubectl that store the credentials under the name that the manual uses.</summary>
    public const string CreateSecret =
        $"create secret generic s3-access --from-literal=accessKeyId={Id} --from-literal=secretAccessKey={Secret}";

    private readonly TempDirectory _folder = new();
    private readonly ServerProcess _server;

    private MinioBucket(string program)
    {
        var host = IPAddress.Parse(RealCluster.Gateway ?? "127.0.0.1");
        var address = new IPEndPoint(host, TestPorts.Next(host));
        Endpoint = $"http://{address}";
        Directory.CreateDirectory(_folder[$"objects/{Name}"]);
        Directory.CreateDirectory(_folder[$"objects/{SecondName}"]);
        _server = ServerProcess.Start(
            "env",
            [
                $"MINIO_ROOT_USER={Id}", $"MINIO_ROOT_PASSWORD={Secret}", "MINIO_BROWSER=off", "MINIO_UPDATE=off",
                program, "server", _folder["objects"], "--address", $"{address}", "--certs-dir", _folder["certs"],
            ],
            readyLine: $"API: {Endpoint}");
    }

    public string Endpoint { get; }

    public static async Task<MinioBucket> StartAsync()
    {
        var bucket = new MinioBucket($"{await RunAsync("bash tests/tools/get-minio.sh")}/minio");
        try
        {
            await bucket._server.Ready.WaitAsync(TimeSpan.FromMinutes(2));
            return bucket;
        }
        catch
        {
            await bucket.DisposeAsync();
            throw;
        }
    }

    /// <returns>S3's listing, in XML.</returns>
    public Task<string> ListAsync() => RunAsync(
        $"curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user {Id}:{Secret} {Endpoint}/{Name}");

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    private static async Task<string> RunAsync(string command) => (await DocShell.RunAsync(
        [(command, command)], prelude: "", new Dictionary<string, string>(), TimeSpan.FromMinutes(5))).Trim();
}
