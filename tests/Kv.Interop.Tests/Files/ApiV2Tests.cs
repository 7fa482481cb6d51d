using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Files;

/// <summary>kv-node does not serve etcd's v2 API, but must not silently drop keys stored through it.</summary>
public sealed class ApiV2Tests : IDisposable
{
    private const string Keys = "/v2/keys";

    private readonly TempDirectory _folder = new();
    private readonly HttpClient _http = new();

    /// <param name="snapshotCount">With 1, the keys are in a <c>.snap</c> file; otherwise only in the WAL.</param>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 10000)]
    [InlineData(true, 10000)]
    public async Task V2_keys_block_startup_until_they_are_exported_or_dropped(bool isOld, int snapshotCount)
    {
        NodeProgram etcd = isOld ? NodeProgram.Etcd34 : NodeProgram.Etcd35;
        var plain = new NodeSettings(_folder["m1"]) { Extra = ["--snapshot-count", $"{snapshotCount}"] };
        NodeSettings withV2 = plain with { Extra = [.. plain.Extra, "--enable-v2"] };
        await using (NodeProcess first = await NodeProcess.StartAsync(etcd, withV2))
        {
            await PutAsync(first, "/config/a", "1");
            await PutAsync(first, "/config/b" + string.Concat(Enumerable.Repeat("/deep", 40)), "2");
            await PutAsync(first, "/gone", "3");
            (await _http.DeleteAsync(new Uri(first.Url, Keys + "/gone"))).EnsureSuccessStatusCode();
            using HttpResponseMessage notEmpty = await _http.DeleteAsync(new Uri(first.Url, Keys + "/config?dir=true"));
            Assert.False(notEmpty.IsSuccessStatusCode); // rejected, but still in the WAL
            await first.StopAsync();
        }

        await using (NodeProcess refused = await NodeProcess.StartToFailAsync(NodeProgram.Ours, plain))
        {
            Assert.Equal(1, refused.ExitCode);
            Assert.Contains(
                "2 keys of etcd's API v2, including /config/a", refused.Output, StringComparison.Ordinal);
            Assert.Contains("--v2-deprecation=write-only-drop-data", refused.Output, StringComparison.Ordinal);
        }

        // Export the keys as the error message advises.
        await using (NodeProcess exporting = await NodeProcess.StartAsync(NodeProgram.Etcd35, withV2))
        {
            string all = await _http.GetStringAsync(new Uri(exporting.Url, Keys + "/?recursive=true"));
            Assert.Contains("/config/b", all, StringComparison.Ordinal);
            await exporting.StopAsync();
        }

        NodeSettings without = plain with { Extra = [.. plain.Extra, "--v2-deprecation=write-only-drop-data"] };
        await using NodeProcess last = await NodeProcess.StartAsync(NodeProgram.Ours, without);
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    private async Task PutAsync(NodeProcess node, string key, string value)
    {
        using var content = new FormUrlEncodedContent([KeyValuePair.Create("value", value)]);
        (await _http.PutAsync(new Uri(node.Url, Keys + key), content)).EnsureSuccessStatusCode();
    }
}
