using System.Text.Json;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Files;

/// <summary>Opens data directories that four etcd versions left after a clean shutdown or a kill.</summary>
public sealed class RecordedDirectoryTests
{
    /// <summary>The archive, its recording, and the section of the recording with the state after a restart.</summary>
    public static TheoryData<string, string, string> Directories
    {
        get
        {
            var all = new TheoryData<string, string, string>();
            foreach (string version in (string[])["3.4.23", "3.5.30", "3.6.13", "3.7.1"])
            {
                foreach (string variant in (string[])["clean", "killed", "auth"])
                    all.Add($"{version}-{variant}", $"{version}-expected", $"variants/{variant}/after_restart");
            }

            foreach (string version in (string[])["3.5.30", "3.7.1"])
            {
                all.Add($"{version}-nospace", $"{version}-expected", "variants/nospace/after_restart");
                all.Add($"{version}-segments", $"{version}-segments-expected", "after_restart");
            }

            return all;
        }
    }

    /// <summary>The directories that etcd 3.5 can open.</summary>
    public static TheoryData<string, string, string> OldDirectories =>
        [.. Directories.Where(row => string.CompareOrdinal(row.Data.Item1, "3.6") < 0)];

    [Theory]
    [MemberData(nameof(Directories))]
    public Task KvNode_opens_a_recorded_etcd_data_directory(string archive, string recording, string place) =>
        OpenAsync(NodeProgram.Ours, archive, recording, place);

    /// <summary>Validates the comparison against etcd.</summary>
    [Theory]
    [MemberData(nameof(OldDirectories))]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public Task Etcd_opens_a_recorded_etcd_data_directory(string archive, string recording, string place) =>
        OpenAsync(NodeProgram.Etcd35, archive, recording, place);

    private static async Task OpenAsync(NodeProgram program, string archive, string recording, string place)
    {
        using JsonDocument json = Fixture.Json(recording);
        JsonElement fields = place.Split('/').Aggregate(json.RootElement, (at, name) => at.GetProperty(name));
        var recorded = new RecordedState(fields);

        using var directory = new RecordedDirectory(archive);
        await using NodeProcess node = await NodeProcess.StartAsync(program, directory.Settings);
        using var client = new ApiClient(node.Url);
        await RecordedDirectory.LogInAsync(client, "root", "rootpw");
        NodeStateDump dump = await NodeStateDump.TakeAsync(client, recorded.Hashes, recorded.Dumps);

        dump.MustEqual(recorded.Picture(), $"{archive} in {program}");
    }
}
