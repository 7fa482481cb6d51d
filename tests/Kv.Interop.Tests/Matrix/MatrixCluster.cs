using System.Diagnostics;
using Etcdserverpb;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>The members in a <see cref="Site"/>, and the steps that must succeed while they have no fault.</summary>
internal sealed class MatrixCluster(Site site, IReadOnlyList<Inode> volumes) : IAsyncDisposable
{
    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(60);

    public MatrixMember[] Members { get; } =
        [.. volumes.Select((content, number) => new MatrixMember(site, number, volumes.Count, content))];

    public string Output => string.Concat(Members.Select(member => $"\n=== m{member.Number}\n{member.Output}"));

    /// <summary>Polls with growing pauses, and returns whether the condition came true in time.</summary>
    public static async Task<bool> PollAsync(TimeSpan within, Func<Task<bool>> condition)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(within);
        while (!await condition())
        {
            if (watch.Elapsed > within)
                return false;
            timer.Period = TimeSpan.FromMilliseconds(Math.Clamp(watch.ElapsedMilliseconds / 3, 150, 1000));
            await timer.WaitForNextTickAsync();
        }

        return true;
    }

    /// <summary>Retries failed calls too.</summary>
    public static async Task RequireAsync(string what, Func<Task<bool>> condition)
    {
        string failure = "";
        if (!await PollAsync(StepMax, TryAsync))
            throw new InvalidOperationException($"timed out waiting for {what}. {failure}");

        async Task<bool> TryAsync()
        {
            try
            {
                return await condition();
            }
            catch (Exception fault) when (MemberClient.IsFailedCall(fault))
            {
                failure = fault.Message;
                return false;
            }
        }
    }

    public async Task StartAsync(NodeProgram program, Func<MatrixMember, string[]> flags)
    {
        foreach (MatrixMember member in Members)
            member.Start(program, flags(member));
        foreach (MatrixMember member in Members)
        {
            if (!await member.Process!.WaitForOutputAsync("ready to serve client requests", StepMax))
                throw new InvalidOperationException($"m{member.Number} does not start without a fault");
        }
    }

    public async Task<MatrixMember> FindLeaderAsync()
    {
        MatrixMember? leader = null;
        await RequireAsync("a leader", async () =>
        {
            foreach (MatrixMember member in Members)
            {
                await member.Client.LogInAsync();
                var status = await member.Client.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());
                leader = status.Leader == status.Header.MemberId ? member : leader;
            }

            return leader is not null;
        });
        return leader!;
    }

    /// <summary>Waits until each database file has the key, and returns copies of the volumes.</summary>
    public async Task<Inode[]> WaitForCommitAsync(string key)
    {
        Inode[] copies = [];
        await RequireAsync($"the commit of {key}", () =>
        {
            copies = [.. Members.Select(member => member.Volume.Copy())];
            return Task.FromResult(copies.All(root => new DatabaseMap(root.At(Target.DatabasePath)).Has(key)));
        });
        return copies;
    }

    public Task KillAsync() => Task.WhenAll(Members.Select(member => member.KillAsync()));

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        foreach (MatrixMember member in Members)
            await member.DisposeAsync();
    }
}
