using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>Members, two archivers and the destination fail at random. Whatever the archive then offers must restore
/// to a state that the cluster had. Most seeds add <see cref="StormHostility"/>.</summary>
public sealed class ArchiveStormTests
{
    [Theory]
    [Seeds(200, Few = 25)]
    public async Task Every_revision_in_a_window_restores_with_the_hash_that_the_cluster_had(int seed)
    {
        await using var storm = new Storm(seed);
        await storm.RunAsync();

        ArchiveReader archive = await storm.World.OpenAsync();
        Assert.Null(archive.Contents.NewestLoss);
        Assert.Equal(storm.World.Cluster.Revision, archive.Windows[^1].Until.Revision);
        if (storm.Hostility is null)
            Assert.All(archive.Windows, window => Assert.Null(window.Damage ?? window.Loss));
        foreach (TimelineWindow window in archive.Windows.Where(each => each.Whole.Count > 0))
        {
            await MustReplayEveryRevisionAsync(storm.World, window);
            await MustReachTargetsAsync(storm, window);
        }
    }

    private static async Task MustReplayEveryRevisionAsync(ArchiveWorld world, TimelineWindow window)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using Replay replay = world.CreateReplay();
        foreach (BaseRecord start in window.Whole)
        {
            long revision = 0;
            await replay.BeginAsync(window.Timeline, start, token);
            await replay.RunAsync(start, window.End, Check, token);
            Assert.Equal(window.End.Last, replay.Store.Index);
            Assert.True(revision >= window.Until.Revision);

            bool Check(ReplayStore store)
            {
                if (revision != store.Revision)
                    world.MustHaveExisted(replay.Finish());
                revision = store.Revision;
                return false;
            }
        }
    }

    private static async Task MustReachTargetsAsync(Storm storm, TimelineWindow window)
    {
        (ArchiveWorld world, Random random) = (storm.World, storm.Random);
        var target = new RestoreTarget { Timeline = window.Timeline.Number };
        long revision = random.NextInt64(window.Whole[0].Revision, window.Until.Revision + 1);
        RestorePoint point = await world.RestoreAsync(target with { Revision = revision });
        Assert.Equal(revision, point.Revision);
        world.MustHaveExisted(point);

        DateTime time = ArchiveTime.ToTime(random.NextInt64(window.Whole[0].Mark.Time, window.Until.Time + 1));
        try
        {
            point = await world.RestoreAsync(target with { Time = time });
            bool isInTime = world.MustHaveExisted(point) <= time;
            Assert.True(isInTime || storm.Hostility?.HasMovedMembersClocks == true, $"{point} is later than {time:O}.");
        }
        catch (Primitives.CommandFailedException unknown)
        {
            Assert.StartsWith("the archive does not know when", unknown.Message, StringComparison.Ordinal);
        }
    }

    private sealed class Storm : IAsyncDisposable
    {
        private const int Rounds = 150;

        private readonly List<ulong> _dead = [];
        private string _destination = "";

        public Storm(int seed)
        {
            Random = new Random(seed);
            World = new ArchiveWorld(seed: seed);
            Hostility = Random.Next(4) > 0 ? new StormHostility(World, Random, Heal) : null;
            World.Options = World.Options with
            {
                Interval = TimeSpan.FromSeconds(2),
                BaseInterval = TimeSpan.FromSeconds(Random.Next(20, 200)),
                KeepFor = TimeSpan.FromSeconds(Hostility is not null || Random.Next(2) == 0 ? 60 : 10_000),
            };
            Cluster.HeldBytes = Random.Next(2) == 0 ? 1 : 1 << 30;
        }

        public Random Random { get; }

        public ArchiveWorld World { get; }

        public StormHostility? Hostility { get; }

        private ArchivedCluster Cluster => World.Cluster;

        private SteppedCluster Stepped => Cluster.Stepped;

        public async Task RunAsync()
        {
            await World.CatchUpAsync();
            (int forcing, int restoring) = (Random.Next(Rounds), Random.Next(Rounds));
            for (int round = 0; round < Rounds; round++)
            {
                World.Store.Asked = Disturb;
                Write();
                if (Random.Next(6) == 0)
                    await BreakAsync();
                int archiver = Random.Next(5) == 0 ? 1 : 0;
                await World.StepAsync(archiver, Random.Next(4));
                if (Random.Next(3) == 0)
                    await World.KeepUpAsync(archiver);
                World.Store.Asked = Hostility is null ? null : Hostility.Watch;
                if (Hostility is not null && Random.Next(20) == 0)
                    await Hostility.StrikeAsync();
                if (round == forcing)
                    Force();
                if (round == restoring)
                    await RestoreAsync();
            }

            Heal();
            await World.CatchUpAsync();
            await (Hostility?.EndAsync() ?? Task.CompletedTask);
        }

        public ValueTask DisposeAsync() => World.DisposeAsync();

        private void Write()
        {
            var key = ByteString.CopyFromUtf8($"k{Random.Next(12)}");
            long lease = Random.Next(1, 4);
            InternalRaftRequest? request = Random.Next(16) switch
            {
                0 => new() { DeleteRange = new() { Key = key } },
                1 => new() { LeaseGrant = new() { ID = lease, TTL = 60 } },
                2 => new() { LeaseRevoke = new() { ID = lease } },
                3 or 4 when Cluster.Leader is not null =>
                    new() { Compaction = new() { Revision = Cluster.Revision - Random.Next(3) } },
                _ => null,
            };
            if (request is not null)
                Cluster.Propose(request);
            else
                Cluster.Put(key.ToStringUtf8(), Random.Next(9000), Random.Next(4) == 0 ? lease : 0);
            Cluster.Pass(Random.Next(3));
        }

        private void Disturb(string verb, string key)
        {
            Hostility?.Watch(verb, key);
            if (_destination == "down" || (_destination == "full" && verb == "create")
                || (_destination == "unreliable" && Random.Next(4) == 0))
            {
                throw new IOException($"the destination is {_destination}");
            }

            if (_destination == "slow" && Random.Next(3) == 0)
                Write();
            if (_destination == "hanging" && verb == "create" && Random.Next(3) == 0)
                Cluster.Pass(10);
        }

        private async Task BreakAsync()
        {
            ulong any = Stepped.Members.ElementAt(Random.Next(Stepped.Members.Count())).Id.Value;
            ulong leader = Cluster.Leader?.Id.Value ?? any;
            switch (Random.Next(10))
            {
                case 0 when _dead.Count == 0 && Stepped.Members.Count() > 1:
                    Stepped.Kill(leader);
                    _dead.Add(leader);
                    Stepped.Tick(25);
                    break;
                case 1:
                    // The member keeps entries that are never committed, and may later need a snapshot.
                    foreach (SteppedMember other in Stepped.Members)
                        Stepped.Network.Cut(new NodeId(leader), other.Id);
                    Write();
                    Stepped.Tick(25);
                    break;
                case 2:
                    Cluster.Unreachable.Add(Random.Next(2) == 0 ? leader : any);
                    break;
                case 3:
                    await World.KillAsync(Random.Next(2));
                    break;
                case 4 or 5:
                    _destination = Random.GetItems(["down", "full", "slow", "unreliable", "hanging"], 1)[0];
                    break;
                case 6:
                    HealMembers();
                    Cluster.Replace(Stepped.Members.Count() < 3 ? 0 : any);
                    break;
                default:
                    Heal();
                    break;
            }
        }

        private void Force()
        {
            Cluster.Force(Stepped.Members.ElementAt(Random.Next(Stepped.Members.Count())).Id.Value);
            _dead.Clear();
            Cluster.Unreachable.Clear();
        }

        private async Task RestoreAsync()
        {
            await (Hostility?.SettleAsync() ?? Task.CompletedTask);
            TimelineWindow window = (await World.OpenAsync()).Windows[^1];
            await World.RestoreInPlaceAsync(new RestoreTarget
            {
                Timeline = window.Timeline.Number,
                Revision = Random.NextInt64(window.Whole[0].Revision, window.Until.Revision + 1),
            });
            Assert.True(Cluster.Revision > window.Until.Revision);
            _dead.Clear();
        }

        private void Heal()
        {
            _destination = "";
            Cluster.Unreachable.Clear();
            HealMembers();
        }

        private void HealMembers()
        {
            Stepped.Network.Heal();
            _dead.ForEach(id => Stepped.Start(id));
            _dead.Clear();
            Stepped.Tick(3);
            Stepped.Elect();
            Stepped.AssertEqual();
        }
    }
}
