using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.EarlierReleases;

/// <summary>Shares a standby's volume and an archive with 10.4.0.</summary>
[OutsideGate("ReplacementTests checks that no mark is a foreign file, by the names that 10.4.0 knows.")]
public sealed class EarlierStandbyTests : IDisposable
{
    private const string Release = "e0686520";

    private readonly TempDirectory _folder = new();

    [Fact]
    public async Task Both_releases_read_each_others_standby_and_marks()
    {
        NodeProgram release = await NodeProgram.OfReleaseAsync(Release);
        await using NodeProcess source = await NodeProcess.StartAsync(release, new(_folder["source"]));
        (string url, string endpoints) = ($"file://{_folder["archive"]}", $"--endpoints={source.Url}");
        await using var archiver = new ArchiverProcess([endpoints, $"--to={url}"], program: release);
        string id = (string)(await archiver.UntilAsync(revision: 1))["clusterId"]!;

        long revision = 1;
        foreach (NodeProgram program in new[] { NodeProgram.Ours, release, NodeProgram.Ours })
        {
            (await NodeProgram.Ours.RunAsync("etcdctl", endpoints, "--command-timeout=30s", "put", "a", "b"))
                .MustSucceed();
            revision++;
            await using var standby = new ArchiverProcess(
                [$"--from={url}", $"--data-dir={_folder["standby"]}"], follows: true, program: program);
            await standby.UntilAsync(
                status => (long?)status["revision"] == revision && status["rights"] is not null == program.IsOurs);
        }

        string[] mark = ["archive", "mark-replaced", $"--from={url}", $"--cluster-id={id}"];
        (await NodeProgram.Ours.RunAsync([.. mark, "--replaced-by=b0b"])).MustSucceed();
        await archiver.UntilAsync(status => (bool?)status["replaced"] == true);
        File.Delete(_folder[$"archive/replaced/{id}"]);
        (await release.RunAsync(mark)).MustSucceed();
        ProgramRun second = await NodeProgram.Ours.RunAsync([.. mark, "--replaced-by=b0b"]);
        Assert.True(Json(second).GetProperty("stops").GetBoolean());
        (await release.RunAsync("archive", "verify", $"--from={url}", endpoints)).MustSucceed();
    }

    public void Dispose() => _folder.Dispose();
}
