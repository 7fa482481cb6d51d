using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

/// <summary>The steps of tests in which one value changes on a member's disk.</summary>
internal static class Damage
{
    public const string True = "the value that was acknowledged";
    public const string False = "the value that is on this disk!";

    /// <summary>Starts a cluster that m1 leads, with the value in every member's database file.</summary>
    /// <param name="programs">"ours" or "etcd" for each member.</param>
    public static async Task<TestCluster> StartAsync(string programs, params string[] flags)
    {
        TestCluster cluster = await TestCluster.StartAsync(
            [.. programs.Split(' ').Select(name => name == "ours" ? NodeProgram.Ours : NodeProgram.Etcd35)], flags);
        await cluster.LeadAsync("m1");
        await PutAsync(cluster, "m1", "a", True);

        // A later row in the same leaf would make a commit copy the value, while the test changes it.
        for (int write = 0; write < 8; write++)
            await PutAsync(cluster, "m1", "filler", new string('-', 2000));
        await cluster.MustAgreeAsync();
        foreach (string name in cluster.Nodes.Keys)
            await cluster.AskAsync<HashResponse>(name, "Maintenance/Hash", new HashRequest()); // commits
        return cluster;
    }

    public static async Task MustRepairAsync(TestCluster cluster, string name)
    {
        await MustSayAsync(cluster.Nodes[name], "repaired the database");
        foreach (string each in cluster.Nodes.Keys)
        {
            var request = new RangeRequest { Key = ByteString.CopyFromUtf8("a") };
            RangeResponse found = await cluster.AskAsync<RangeResponse>(each, "KV/Range", request);
            Assert.Equal(True, found.Kvs[0].Value.ToStringUtf8());
        }

        Assert.Empty(await AlarmsAsync(cluster, name));
    }

    public static bool Holds(TestCluster cluster, string name, string file, string text)
    {
        // .NET's own files would ask for the lock that the member holds.
        string path = Path.Combine(cluster.DirectoryOf(name), "member", "snap", file);
        using IFile opened = new RealDisk().Open(path, FileAccessMode.Read);
        byte[] bytes = new byte[opened.Length];
        return bytes.AsSpan(0, opened.Read(0, bytes)).IndexOf(Encoding.ASCII.GetBytes(text)) >= 0;
    }

    public static async Task<IReadOnlyList<AlarmMember>> AlarmsAsync(TestCluster cluster, string name) =>
        (await cluster.AskAsync<AlarmResponse>(name, "Maintenance/Alarm", new AlarmRequest())).Alarms;

    public static async Task MustSayAsync(NodeProcess node, string text) =>
        Assert.True(await node.WaitForOutputAsync(text, ProgramRun.TimeMax), node.Output);

    public static async Task CompactAsync(TestCluster cluster, string member, long kept)
    {
        StatusResponse status = await cluster.StatusAsync(member);
        await cluster.AskAsync<CompactionResponse>(
            member, "KV/Compact", new CompactionRequest { Revision = status.Header.Revision - kept });
    }

    public static Task<PutResponse> PutAsync(TestCluster cluster, string member, string key, string value) =>
        cluster.AskAsync<PutResponse>(member, "KV/Put", Put(key, value));

    public static PutRequest Put(string key, string value) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
}
