using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A cluster starts no member before it knows its past.</summary>
[Quick]
public sealed class PastTests
{
    private const string Marked =
        """{"earlierLife":{"timeline":3,"untilRevision":41},"replaced":true,"replacedBy":"b0b"}""";

    private const string Snapshot =
        """{"count":2,"location":"s3://bucket/default/demo/daily.db","time":"2025-12-31T12:00:30Z"}""";

    /// <summary>Returns a new cluster with an archive, a minute after its manifest was applied.</summary>
    /// <param name="archive">What the archive's folder holds.</param>
    public static async Task<Harness> WaitingAsync(string archive, Action<Harness>? prepare = null)
    {
        var world = new Harness(replicas: 1);
        world.Archive = new SimulatedArchive(world);
        world.Change(cluster => cluster.Spec.Archive!.VerifyEvery = "never");
        world.Folders.Archive = archive;
        prepare?.Invoke(world);
        await world.RunAsync(minutes: 1);
        return world;
    }

    [Fact]
    public async Task A_cluster_without_backups_runs_no_Job()
    {
        using var world = new Harness();

        await world.SettleAsync();

        Assert.Empty(world.Folders.Ran);
    }

    [Fact]
    public async Task A_new_cluster_starts_once_all_its_folders_are_read()
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            AddSnapshots(world);
            world.Folders.AreSlow = true;
        });
        MustHaveNoMember(world);

        world.Folders.AreSlow = false;
        await world.SettleAsync();

        Assert.Equal(3, world.Folders.Ran.Count);
        Assert.DoesNotContain(world.Api.All<V1Job>(), SimulatedFolders.Reads);
    }

    [Fact]
    public async Task The_offered_restore_brings_the_earlier_life_back()
    {
        using Harness world = await WaitingAsync(SimulatedFolders.WithEarlierLife);
        MustWait(world, "EarlierLife", "\nkubectl kv restore demo -n default --to latest --timeline 3\n");
        string screen = Plugin.PluginTests.StatusOf(world.Cluster!, world.Clock.GetUtcNow());
        Assert.Contains("run:\n    kubectl kv restore demo -n default --to latest --timeline 3\n", screen, Ordinal);

        world.RestartOperator();
        world.Restores.Ask("back", new RestoreOrigin { Archive = new ArchiveOrigin { Timeline = 3 } });
        await world.Restores.UntilAsync("back", RestorePhase.AwaitingConfirmation);
        Assert.Contains("has not served yet", world.Restores["back"].Status.Plan!.Summary, Ordinal);
        world.Restores.Confirm("back");
        await world.SettleAsync();

        Assert.Equal(RestorePhase.Done, world.Restores["back"].Status.Phase);
        Assert.True(world.Members.Revision > SimulatedRestores.SourceRevision);
    }

    [Theory]
    [InlineData(SimulatedFolders.WithEarlierLife)]
    [InlineData("no such bucket")]
    public async Task The_offered_patch_starts_the_cluster_empty(string archive)
    {
        using Harness world = await WaitingAsync(archive);

        Patch(world, world.Cluster!.Status.Message!.Split('\'')[^2]);
        await world.SettleAsync();

        Assert.Equal("None", world.Cluster.Spec.Storage.ResumeFrom);
    }

    [Fact]
    public async Task A_folder_that_cannot_be_read_is_named_and_tried_again()
    {
        using Harness world = await WaitingAsync("no such bucket");
        MustWait(world, "BackupsUnreadable", "cannot be read: no such bucket");
        await world.RunAsync(minutes: 60);
        Assert.InRange(world.Folders.Ran.Count, 20, 50);

        world.Folders.Archive = "{}";
        await world.SettleAsync();
    }

    [Theory]
    [InlineData("mirror/kv-node:10.6.0", true)]
    [InlineData("mirror/kv-node:3.7.1", true)]
    [InlineData("mirror/kv-node:3.7.1", false)]
    public async Task The_operators_image_reads_the_archive_if_the_clusters_cannot(string image, bool isOld)
    {
        using Harness world = await WaitingAsync(SimulatedFolders.WithEarlierLife, world =>
        {
            world.Change(cluster => cluster.Spec.Image = image);
            world.Folders.OldImage = isOld ? image : null;
        });

        MustWait(world, "EarlierLife", "revision 41");
        Assert.Equal(isOld, world.Folders.Ran[^1].Spec.Template.Spec.Containers[0].Image != image);
        Assert.DoesNotContain(world.Reasons, each => each.Reason == "BackupsUnreadable");
    }

    [Fact]
    public async Task A_missing_Secret_is_named_and_its_creation_is_noticed()
    {
        V1Secret? secret = null;
        using Harness world = await WaitingAsync(SimulatedFolders.WithEarlierLife, world =>
        {
            secret = world.Api.CopyOf(world.Api.All<V1Secret>().Single());
            world.Api.Remove<V1Secret>(secret.Name());
        });
        MustWait(world, "BackupsUnreadable", $"Secret {secret.Name()}");

        world.Api.Add(secret!);
        await world.RunAsync(minutes: 1);

        MustWait(world, "EarlierLife", "revision 41");
    }

    [Theory]
    [InlineData("{}", "bucket", true)]
    [InlineData("{}", "copies", true)]
    [InlineData(SimulatedFolders.WithEarlierLife, "bucket", false)]
    [InlineData("""{"earlierLife":{"timeline":3},"until":"2025-12-30T12:00:00Z"}""", "bucket", true)]
    [InlineData("""{"earlierLife":{"timeline":3},"until":"2025-12-30T12:00:00Z","wasRestored":true}""", "bucket", true)]
    [InlineData("""{"earlierLife":{"timeline":3},"until":"2025-12-30T12:00:00Z","wasRestored":true}""", "copies", true)]
    public async Task A_snapshot_is_offered_if_it_has_the_newest_write(string archive, string bucket, bool isOffered)
    {
        using Harness world = await WaitingAsync(archive, world =>
        {
            AddSnapshots(world);
            world.Folders.Snapshots = url => url.StartsWith($"s3://{bucket}/", Ordinal) ? Snapshot : """{"count":0}""";
        });
        MustWait(world, "EarlierLife", isOffered ? "daily.db" : "--timeline 3");
        if (!isOffered)
            return;

        Patch(world, world.Cluster!.Status.Message!.Split('\'')[1]);
        await world.SettleAsync();

        Assert.Contains($"--newest-in=s3://{bucket}/default/demo/", RestoreArguments(world));
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("empty")]
    [InlineData("own archive")]
    public async Task A_replaced_site_does_not_start_until_its_mark_is_deleted(string choice)
    {
        using Harness world = await WaitingAsync(Marked, world => world.Change(cluster =>
        {
            cluster.Spec.Storage.ResumeFrom = choice == "empty" ? "None" : null;
            cluster.Spec.Bootstrap = choice == "own archive" ? FromArchiveOf("demo") : null;
        }));
        MustWait(world, "EarlierLife", "s3://bucket/default/demo.archive/replaced/");
        world.Restores.Ask("back", new RestoreOrigin { Archive = new ArchiveOrigin() });
        await world.Restores.UntilAsync("back", RestorePhase.Refused);

        world.Folders.Archive = SimulatedFolders.WithEarlierLife;
        await world.RunAsync(minutes: 2);

        Assert.Equal(choice != "nothing", world.Members.Serves());
    }

    [Theory]
    [InlineData(SimulatedFolders.WithEarlierLife)]
    [InlineData(Marked)]
    [InlineData("no such bucket")]
    public async Task An_import_beside_the_own_backups_waits_until_a_person_confirms_it(string archive)
    {
        using Harness world = await WaitingAsync(
            archive, world => world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("other")));
        MustWait(world, archive[0] == '{' ? "EarlierLife" : "BackupsUnreadable", "To start from spec.bootstrap");

        Patch(world, world.Cluster!.Status.Message!.Split('\'')[^2]);
        await world.SettleAsync();

        Assert.Contains(RestoreArguments(world), each => each.Contains("/other.archive", Ordinal));
    }

    [Theory]
    [InlineData(true, "2025-12-01T00:00:00Z", null, true)]
    [InlineData(true, null, 2, true)]
    [InlineData(true, null, 3, false)]
    [InlineData(true, null, null, false)]
    [InlineData(false, "2025-12-01T00:00:00Z", null, false)]
    public async Task An_old_moment_of_the_own_archive_waits_if_it_may_be_left_from_an_earlier_restore(
        bool wasRestored, string? time, int? timeline, bool waits)
    {
        JsonNode archive = JsonNode.Parse(SimulatedFolders.WithEarlierLife)!;
        archive["wasRestored"] = wasRestored;
        BootstrapSpec bootstrap = FromArchiveOf("demo");
        (bootstrap.FromSnapshot!.Archive!.Time, bootstrap.FromSnapshot.Archive.Timeline) = (time, timeline);
        using Harness world = await WaitingAsync(
            archive.ToJsonString(), world => world.Change(cluster => cluster.Spec.Bootstrap = bootstrap));

        if (waits)
        {
            MustWait(world, "EarlierLife", "--to latest --timeline 3\nTo start from spec.bootstrap");
            Patch(world, world.Cluster!.Status.Message!.Split('\'')[^2]);
        }

        await world.SettleAsync();
        Assert.Contains(RestoreArguments(world), each => each.Contains("/demo.archive", Ordinal));
    }

    [Theory]
    [InlineData(true, "are still being read")]
    [InlineData(false, "cannot be read: access denied")]
    public async Task An_old_moment_of_the_own_archive_waits_while_the_archive_is_unread(bool isSlow, string cause)
    {
        using Harness world = await WaitingAsync("access denied", world =>
        {
            world.Folders.AreSlow = isSlow;
            world.Change(cluster => cluster.Spec.Bootstrap = FromOldMoment());
        });
        MustWait(world, "BackupsUnreadable", cause);
        MustWait(world, "BackupsUnreadable", "To start from spec.bootstrap");

        Patch(world, world.Cluster!.Status.Message!.Split('\'')[^2]);
        await world.RunAsync(minutes: 2);

        Assert.True(world.Members.Serves());
    }

    [Fact]
    public async Task The_newest_archived_write_does_not_wait_long_for_the_archive()
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            world.Folders.AreSlow = true;
            world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("demo"));
        });

        await world.RunAsync(minutes: 2);

        Assert.True(world.Members.Serves());
    }

    [Fact]
    public async Task The_end_of_an_earlier_version_of_the_bucket_is_not_the_newest_write()
    {
        BootstrapSpec bootstrap = FromArchiveOf("demo");
        bootstrap.FromSnapshot!.BucketAsOf = "2025-12-01T00:00:00Z";

        using Harness world = await WaitingAsync(
            """{"earlierLife":{"timeline":3},"wasRestored":true}""",
            world => world.Change(cluster => cluster.Spec.Bootstrap = bootstrap));

        MustWait(world, "EarlierLife", "--to latest --timeline 3");
    }

    [Fact]
    public async Task A_replaced_site_is_not_offered_a_start_from_its_own_archive()
    {
        using Harness world = await WaitingAsync(
            """{"earlierLife":{"timeline":3},"wasRestored":true,"replaced":true,"replacedBy":"b0b"}""",
            world => world.Change(cluster => cluster.Spec.Bootstrap = FromOldMoment()));

        MustWait(world, "EarlierLife", "a standby has replaced");
        Assert.DoesNotContain("To start", world.Cluster!.Status.Message, Ordinal);
    }

    [Theory]
    [InlineData("daily.db", false)]
    [InlineData("last-year.db", true)]
    public async Task An_own_snapshot_waits_if_a_newer_one_exists(string file, bool waits)
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            AddSnapshots(world);
            world.Folders.Snapshots = _ => Snapshot;
            var location = new SnapshotLocation { S3 = new() { Bucket = "bucket", Key = $"default/demo/{file}" } };
            world.Change(cluster =>
            {
                location.S3.CredentialsSecret = cluster.Spec.Snapshots!.Destination!.S3!.CredentialsSecret;
                (cluster.Spec.Archive, cluster.Spec.Bootstrap) =
                    (null, new() { FromSnapshot = new() { Location = location } });
            });
        });

        if (waits)
            MustWait(world, "EarlierLife", "daily.db");
        else
            Assert.Contains(RestoreArguments(world), each => each.EndsWith(file, Ordinal));
    }

    [Fact]
    public async Task The_offered_restore_takes_the_place_of_an_import()
    {
        using Harness world = await WaitingAsync(
            SimulatedFolders.WithEarlierLife,
            world => world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("other")));

        await RestoreAsync(world);

        Assert.Equal(RestorePhase.Done, world.Restores["back"].Status.Phase);
        Assert.True(world.Members.Revision > SimulatedRestores.SourceRevision);
        Assert.DoesNotContain("other.archive", KubernetesJson.Serialize(world.Api.All<V1Pod>()), Ordinal);
    }

    [Fact]
    public async Task Removing_a_bootstrap_that_fails_does_not_start_the_cluster_empty()
    {
        using Harness world = await WaitingAsync(SimulatedFolders.WithEarlierLife, world => world.Change(cluster =>
            cluster.Spec.Bootstrap = new() { FromSnapshot = new() { Name = "missing" } }));
        Assert.NotEmpty(world.Cluster!.Status.Members!);

        world.Change(cluster => cluster.Spec.Bootstrap = null);
        await world.RunAsync(minutes: 1);

        Assert.Equal("EarlierLife", SitePair.ReasonOf(world, "Ready"));
        Assert.False(world.Members.Serves());
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task A_cluster_that_resumes_or_wakes_reads_its_mark_first(bool resumes, bool isBucketUp)
    {
        using Harness world = await WaitingAsync("{}");
        await world.SettleAsync();
        KvClusterSpec spec = KubernetesJson.Clone(world.Cluster!.Spec);
        if (resumes)
        {
            await world.DeleteAsync();
            foreach (V1Pod pod in world.Api.All<V1Pod>())
                world.Api.Remove<V1Pod>(pod.Name());
        }
        else
        {
            world.Change(cluster => cluster.Spec.Hibernated = true);
            await world.RunAsync(minutes: 2);
        }

        (world.Archive!.IsReplaced, world.Archive.ReplacedBy) = (true, "b0b");
        world.Archive.Reports = report => isBucketUp ? report : new ArchiverReport { Problem = "no answer" };
        DateTimeOffset asked = world.Clock.GetUtcNow();
        if (resumes)
            world.Apply(spec);
        else
            world.Change(cluster => cluster.Spec.Hibernated = null);
        world.Site = new SimulatedSite(world, world) { ReadsMarks = false };
        await world.StepUntilAsync(world.Members.Serves);

        Assert.Equal(isBucketUp, world.Members.SealIds.Count > 0);
        Assert.InRange((world.Clock.GetUtcNow() - asked).TotalSeconds, isBucketUp ? 0 : 30, isBucketUp ? 29 : 50);
    }

    [Fact]
    public async Task The_first_member_turns_authentication_on_by_itself()
    {
        using var world = new Harness(replicas: 2);
        world.Auth = new SimulatedAuth(world);

        await world.SettleAsync();

        IList<V1EnvVar> EnvOf(string name) =>
            world.Api.All<V1Pod>().Single(pod => pod.Name() == name).Spec.Containers[0].Env;
        string[] secrets =
            [.. EnvOf("demo-0").Select(each => each.ValueFrom?.SecretKeyRef?.Name).OfType<string>().Distinct()];
        Assert.Equal(["demo-operator-login", "demo-root-login"], secrets);
        Assert.Contains(EnvOf("demo-0"), each => each.Name == OpeningVariables.Auth);
        Assert.DoesNotContain(EnvOf("demo-1"), each => each.Name == OpeningVariables.Auth);
    }

    [Fact]
    public async Task A_cluster_whose_login_is_missing_starts_no_member()
    {
        using var world = new Harness(replicas: 1);
        world.Change(cluster => cluster.Spec.Auth = new AuthSpec { Enabled = true, SecretName = "admin" });

        await world.RunAsync(minutes: 1);

        Assert.Empty(world.Api.All<V1Pod>());
        Assert.Contains("The Secret admin does not exist", world.Cluster!.Status.Message, Ordinal);
    }

    [Fact]
    public async Task A_restore_does_not_wait_for_the_login_of_the_Jobs()
    {
        using Harness world = await WaitingAsync("{}", world => world.Auth = new SimulatedAuth(world));
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.Auth!.SnapshotSecretName = "missing");

        await RestoreAsync(world);

        Assert.Equal(RestorePhase.Done, world.Restores["back"].Status.Phase);
    }

    [Fact]
    public async Task The_offered_restore_gives_root_the_password_of_the_new_Secret()
    {
        using Harness world = await WaitingAsync(
            SimulatedFolders.WithEarlierLife, world => world.Auth = new SimulatedAuth(world));
        world.Auth!.AddUser("root", "of the lost cluster");

        await RestoreAsync(world);

        V1Secret login = world.Api.All<V1Secret>().Single(each => each.Name() == "demo-root-login");
        Assert.Equal(login.Text("password"), world.Auth.PasswordOf("root"));
        Assert.Equal($"{world.Cluster!.Status.ClusterId} Applied", login.GetAnnotation(Names.RootLogin));
    }

    [Fact]
    public async Task Root_keeps_its_password_from_another_clusters_backup()
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            world.Auth = new SimulatedAuth(world);
            world.Auth.AddUser("root", "old");
            world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("other"));
        });

        await world.SettleAsync();

        Assert.Equal("old", world.Auth!.PasswordOf("root"));
        Assert.DoesNotContain(world.Api.All<V1Secret>(), each => each.Name() == "demo-root-login");
    }

    [Fact]
    public async Task Root_keeps_a_password_without_a_Secret_through_a_restore()
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            world.Auth = new SimulatedAuth(world);
            world.Auth.AddUser("root", "old");
            world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("other"));
        });
        await world.SettleAsync();

        await RestoreAsync(world);

        Assert.Equal(RestorePhase.Done, world.Restores["back"].Status.Phase);
        Assert.Equal("old", world.Auth!.PasswordOf("root"));
    }

    [Fact]
    public async Task A_backup_without_root_gets_the_password_of_the_Secret()
    {
        using Harness world = await WaitingAsync("{}", world =>
        {
            world.Auth = new SimulatedAuth(world);
            world.Change(cluster => cluster.Spec.Bootstrap = FromArchiveOf("other"));
        });

        await world.SettleAsync();

        V1Secret login = world.Api.All<V1Secret>().Single(each => each.Name() == "demo-root-login");
        Assert.Equal(login.Text("password"), world.Auth!.PasswordOf("root"));
    }

    private static async Task RestoreAsync(Harness world)
    {
        world.Restores.Ask("back", new RestoreOrigin { Archive = new ArchiveOrigin() });
        await world.Restores.UntilAsync("back", RestorePhase.AwaitingConfirmation);
        world.Restores.Confirm("back");
        await world.RunAsync(minutes: 3);
    }

    private static BootstrapSpec FromArchiveOf(string cluster) => new()
    {
        FromSnapshot = new() { Archive = new() { Destination = SnapshotHarness.ToS3(), Cluster = cluster } },
    };

    private static BootstrapSpec FromOldMoment()
    {
        BootstrapSpec bootstrap = FromArchiveOf("demo");
        bootstrap.FromSnapshot!.Archive!.Time = "2025-12-01T00:00:00Z";
        return bootstrap;
    }

    private static void AddSnapshots(Harness world) => world.Change(cluster =>
    {
        SnapshotDestination copies = SnapshotHarness.ToS3();
        copies.S3!.Bucket = "copies";
        cluster.Spec.Snapshots =
            new() { Schedule = "0 3 * * *", Destination = SnapshotHarness.ToS3(), CopyTo = copies };
    });

    private static void Patch(Harness world, string patch) => world.Change(cluster =>
    {
        if (JsonNode.Parse(patch) is JsonArray and [{ } step])
            cluster.Spec.Bootstrap = KubernetesJson.Deserialize<BootstrapSpec>(step["value"]!.ToJsonString());
        else
            cluster.Spec.Storage.ResumeFrom = KubernetesJson.Deserialize<V1KvCluster>(patch).Spec.Storage.ResumeFrom;
    });

    private static IEnumerable<string> RestoreArguments(Harness world) => world.Api.All<V1Pod>()
        .Single(pod => pod.GetLabel(Names.Member) is not null).Spec.InitContainers.SelectMany(each => each.Args);

    private static void MustWait(Harness world, string reason, string words)
    {
        Assert.Equal(reason, SitePair.ReasonOf(world, "Ready"));
        Assert.Contains(words, world.Cluster!.Status.Message, Ordinal);
        MustHaveNoMember(world);
    }

    private static void MustHaveNoMember(Harness world)
    {
        Assert.DoesNotContain(world.Api.All<V1Pod>(), pod => pod.GetLabel(Names.Member) is not null);
        Assert.Empty(world.Api.All<V1PersistentVolumeClaim>());
    }
}
