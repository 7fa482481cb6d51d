using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Changes recipients, identities, buckets and Secrets, rightly and wrongly. After each pass of the
/// reconcilers, it tries every restore that the status promises.</summary>
[Quick]
public sealed class BackupTwinStormTests
{
    private static readonly string[] Conditions =
        ["BackupReady", "DestinationReady", "ArchiveReady", "ArchiveVerified"];

    private readonly List<string> _story = [];

    [Theory]
    [Seeds(100, Few = 12)]
    public async Task Whatever_the_status_calls_restorable_is_restored(int seed)
    {
        var random = new Random(seed);
        using var world = new BackupWorld();
        await RunAsync(world, steps: 6);
        for (int round = 0; round < 5; round++)
        {
            _story.Add(Disturb(world, random, $"access-{round}"));
            await RunAsync(world, random.Next(6));
        }

        _story.Add("correct everything");
        Correct(world);
        bool IsGreen() => Conditions.All(world.IsTrue) && (world.Spec.CopyTo is null || world.IsTrue("CopyReady"));
        for (int step = 0; step == 0 || !IsGreen(); step++)
        {
            Require(world, "The correction", step < 20 ? null : "a condition stays false or unknown");
            await RunAsync(world, steps: 1);
            world.Site.Clock.Advance(TimeSpan.FromSeconds(20));
        }

        string bucket = world.Spec.Destination.S3!.Bucket;
        foreach (V1KvSnapshot old in world.Good.Where(each => each.Spec.Destination.S3!.Bucket == bucket))
            Require(world, old.Name(), await world.TryRestoreAsync(old));
    }

    private static void Correct(BackupWorld world)
    {
        world.Hold(0, 1, 2);
        world.SetPassword(world.Spec.Destination.S3!.CredentialsSecret!, world.Spec.Destination.S3.Bucket);
        if (world.Spec.CopyTo?.S3 is { } far)
            world.SetPassword("far", far.Bucket);
    }

    private static string Disturb(BackupWorld world, Random random, string name)
    {
        int[] keys = [.. Enumerable.Range(0, 3).Where(_ => random.Next(2) == 0)];
        (string bucket, string secret) =
            (world.Spec.Destination.S3!.Bucket, world.Spec.Destination.S3.CredentialsSecret!);
        string other = bucket == "bucket" ? "other" : "bucket";
        var far = new S3Destination { Bucket = $"far{random.Next(2)}", CredentialsSecret = "far" };
        Action move = () => world.Edit(spec => spec.Destination.S3!.Bucket = other);
        Action copy = () => world.Edit(spec => spec.CopyTo = new() { S3 = far });
        (string what, Action act) = random.Next(19) switch
        {
            < 3 => ($"encrypt for {string.Join(' ', keys)}", () => world.EncryptFor(keys)),
            < 5 => ($"hold {string.Join(' ', keys)}", () => world.Hold(keys)),
            5 => ("paste a public key", () => world.Set(BackupWorld.Identity, "identity", BackupWorld.Keys[0].Public)),
            6 => ("delete the identity", () => world.Site.Api.Remove<V1Secret>(BackupWorld.Identity)),
            7 => ("rename the Secret", () => world.Rename(name)),
            8 => ("mistype its name", () => world.Edit(spec => spec.Destination.S3!.CredentialsSecret = name)),
            9 => ("mistype the password", () => world.SetPassword(secret, "mistyped")),
            10 => ("renew the password", () => world.SetPassword(secret, bucket + name)),
            11 => ("change only the bucket", move),
            12 => ("move", move + (() => world.SetPassword(secret, other))),
            13 => ($"copy to {far.Bucket} without its password", copy),
            14 => ($"copy to {far.Bucket}", copy + (() => world.SetPassword("far", far.Bucket))),
            15 => ("wait a day", () => world.Site.Clock.Advance(TimeSpan.FromDays(1))),
            _ => ("correct", (Action)(() => Correct(world))),
        };
        act();
        return what;
    }

    private async Task RunAsync(BackupWorld world, int steps)
    {
        _story.Add($"{steps} steps");
        for (int step = 0; step < steps; step++)
        {
            V1KvSnapshot[] seen = world.Good;
            await world.StepAsync(1);
            if (world.IsTrue("ArchiveVerified"))
            {
                // Without the Secret, the status assumes that older keys are kept outside Kubernetes.
                DateTime? from = world.Find(BackupWorld.Identity) is null ? null : world.Status.Archive!.From;
                Require(world, "The archive", await world.TryRestoreAsync(from ?? world.Now));
            }

            if (world.IsTrue("BackupReady"))
                await RestoreAsync(world, seen);
        }
    }

    private async Task RestoreAsync(BackupWorld world, V1KvSnapshot[] seen)
    {
        bool asksForKey = world.Site.ConditionOf("BackupReady")!.Message
            .Contains("first create the Secret", StringComparison.Ordinal);
        if (asksForKey)
            world.Hold(0, 1, 2);
        Require(world, "The snapshot", await world.TryRestoreAsync(seen.Last(each => each.Spec.CopyOf is null)));
        if (world.IsTrue("CopyReady"))
            Require(world, "The copy", await world.TryRestoreAsync(seen.Last(each => each.Spec.CopyOf is not null)));
        if (asksForKey)
            world.Site.Api.Remove<V1Secret>(BackupWorld.Identity);
    }

    private void Require(BackupWorld world, string what, string? error)
    {
        if (error is not null)
            Assert.Fail($"{what}: {error}\n{string.Join(", ", _story)}\n{KubernetesJson.Serialize(world.Status)}");
    }
}
