using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>The commands with which one of the two programs saves and restores a snapshot.</summary>
internal sealed record SnapshotTools(string Name, string[] Etcdctl, string Etcdutl)
{
    public static SnapshotTools Etcd => new("etcd's tools", [EtcdRelease.V35.Etcdctl], ReferenceEtcd.Release.Etcdutl);

    public static SnapshotTools Ours =>
        new("kv-node's tools", [NodeProgram.Ours.File, "etcdctl"], NodeProgram.Ours.File);

    public async Task SaveAsync(Server server, string file)
    {
        await server.CatchUpAsync();
        string[] arguments =
            [.. Etcdctl[1..], $"--endpoints={server.Process.Url}", "--dial-timeout=30s", "snapshot", "save", file];
        (await ProgramRun.StartAsync(Etcdctl[0], arguments)).MustSucceed();
    }

    public async Task RestoreAsync(string file, NodeSettings member, bool isBumped)
    {
        string[] bump = isBumped ? ["--bump-revision=1000000", "--mark-compacted"] : [];
        string[] arguments =
        [
            "snapshot", "restore", file, $"--data-dir={member.DataDirectory}", $"--name={member.Name}",
            $"--initial-cluster={member.InitialCluster ?? $"{member.Name}={member.PeerUrl}"}",
            $"--initial-advertise-peer-urls={member.PeerUrl}", $"--initial-cluster-token={member.Token}", .. bump,
        ];
        (await ProgramRun.StartAsync(Etcdutl, arguments)).MustSucceed();
    }

    public override string ToString() => Name;
}
