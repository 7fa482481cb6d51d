using Etcdserverpb;
using Kv.Interop.Tests.Files;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>The volumes from which cells start. Each log has three segments.</summary>
/// <param name="Older">The volumes before the last keys, user and lease were written.</param>
internal sealed record PreparedCluster(Inode[] Volumes, Inode[] Older, Answers Answers)
{
    public static async Task<PreparedCluster> CreateAsync(Site site, NodeProgram program, Origin origin, int count)
    {
        await using var cluster = new MatrixCluster(site, [.. Enumerable.Repeat(new Inode(isDirectory: true), count)]);
        MemberClient client = cluster.Members[0].Client;
        client.CallMax = TimeSpan.FromSeconds(30);

        // These writes cannot be repeated, so a busy machine must not cause an election.
        string[] calm = ["--election-timeout=2000"];
        string[] early = origin == Origin.TakenOver ? [.. calm, "--snapshot-count=8"] : calm;
        await cluster.StartAsync(origin == Origin.TakenOver ? NodeProgram.Etcd35 : program, _ => early);
        await Contents.WriteFirstAsync(client);
        if (origin == Origin.Restored)
        {
            await RestoreAsync(cluster, program, Path.Combine(site.Folder, "snapshot.db"));
            await cluster.StartAsync(program, _ => calm);
        }

        foreach ((string round, string[] flags) in new[] { ("early", early), ("middle", calm) })
        {
            await WriteAsync(round);
            await cluster.KillAsync();
            foreach (MatrixMember member in cluster.Members)
            {
                member.Volume.Change(SegmentMap.BeginNext);
                member.Volume.DropCache();
            }

            await cluster.StartAsync(program, _ => flags);
        }

        Inode[] older = await WriteAsync("late");
        await Contents.AddUserAsync(client, "bob", "root");
        await Contents.GrantAsync(client, 2);
        return new PreparedCluster(await WriteAsync("final"), older, await Answers.RecordAsync(client));

        async Task<Inode[]> WriteAsync(string round)
        {
            await cluster.FindLeaderAsync();
            return await cluster.WaitForCommitAsync(await Contents.WriteRoundAsync(client, round));
        }
    }

    private static async Task RestoreAsync(MatrixCluster cluster, NodeProgram program, string file)
    {
        MemberClient client = cluster.Members[0].Client;
        await client.LogInAsync();
        List<SnapshotResponse> parts =
            await client.ReadAsync<SnapshotResponse>("Maintenance/Snapshot", new SnapshotRequest(), _ => false);
        await File.WriteAllBytesAsync(file, [.. parts.SelectMany(part => part.Blob)]);
        await cluster.KillAsync();
        foreach (MatrixMember member in cluster.Members)
        {
            member.Volume.Change(root => root.Children.Clear());
            await (program.IsOurs ? SnapshotTool.Ours : SnapshotTool.Etcdutl35).RestoreAsync(file, member.Settings);
        }
    }
}
