using System.Text;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Backups;

/// <summary>Only retention, or a person who asks for that, deletes the file of an automatic snapshot.</summary>
[Quick]
public sealed class DeletedSnapshotTests : IDisposable
{
    private const string Ledger = "demo-snapshot-files";

    private readonly SnapshotHarness _harness = new();

    public enum Mode
    {
        WithFinalizers,
        Watching,
        Down,
    }

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData(Mode.WithFinalizers)]
    [InlineData(Mode.Watching)]
    public async Task The_files_of_deleted_objects_expire_as_if_the_objects_existed(Mode mode)
    {
        await StartAsync(mode);

        await DeleteAllAsync(mode);
        Assert.Empty(_harness.Snapshots);
        Assert.Equal("True", _harness.ConditionOf("BackupReady")!.Status);

        for (int hour = 0; hour < 4; hour++)
        {
            AssertKeepsLast(3);
            await _harness.HoursAsync(1);
        }

        Assert.Equal(7, _harness.Written.Count);
        Assert.Equal(3, Entries().Length);
    }

    [Fact]
    public async Task A_file_stays_if_its_policy_may_have_changed_while_the_operator_was_down()
    {
        await StartAsync(Mode.Down);
        string kept = _harness.Snapshots[0].Name();

        _harness.Api.Change<V1KvSnapshot>(kept, each => each.Spec.DeletionPolicy = SnapshotDeletion.Retain);
        await DeleteAllAsync(Mode.Down);
        Assert.Equal("True", _harness.ConditionOf("BackupReady")!.Status);
        await _harness.HoursAsync(4);

        Assert.Equal(
            [.. _harness.Written[..3], .. _harness.Written[^3..]], _harness.Kept.Keys.Order(StringComparer.Ordinal));
        Assert.Contains(_harness.Events, each => each.Contains("has not seen the deletion", Ordinal));
        Assert.Equal(3, Entries().Length);
    }

    [Theory]
    [InlineData(Mode.WithFinalizers)]
    [InlineData(Mode.Watching)]
    public async Task Objects_that_an_earlier_operator_has_made_keep_their_files_until_they_expire(Mode mode)
    {
        await StartAsync(mode);
        _harness.Api.Remove<V1Secret>(Ledger);

        await DeleteAllAsync(mode);
        AssertKeepsLast(3);
        await _harness.HoursAsync(1);

        AssertKeepsLast(3);
    }

    [Theory]
    [InlineData(Mode.WithFinalizers)]
    [InlineData(Mode.Watching)]
    public async Task A_request_just_before_the_deletion_deletes_a_file_or_keeps_it_for_ever(Mode mode)
    {
        await StartAsync(mode);
        (string kept, string unwanted) = (_harness.Snapshots[0].Name(), _harness.Snapshots[2].Name());

        _harness.Api.Change<V1KvSnapshot>(kept, each => each.Spec.DeletionPolicy = SnapshotDeletion.Retain);
        _harness.Api.Change<V1KvSnapshot>(unwanted, each => each.SetAnnotation(SnapshotNames.DeleteFile, "true"));
        await DeleteAllAsync(mode);
        Assert.Equal(_harness.Written[..2], _harness.Kept.Keys.Order(StringComparer.Ordinal));
        Assert.Single(Entries());

        await _harness.HoursAsync(4);
        Assert.Equal(
            [_harness.Written[0], .. _harness.Written[^3..]], _harness.Kept.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Copies_expire_too_and_are_not_made_again()
    {
        await StartAsync(Mode.Watching);
        _harness.AddClaim();
        _harness.Api.Change<V1KvCluster>("demo", each => each.Spec.Snapshots!.CopyTo = SnapshotHarness.ToClaim());
        await _harness.HoursAsync(3);

        await DeleteAllAsync(Mode.Watching);
        Assert.Empty(_harness.Snapshots);
        AssertKeepsLast(6);
        await _harness.HoursAsync(2);

        AssertKeepsLast(6);
    }

    [Fact]
    public async Task A_cluster_that_resumes_goes_on_and_one_that_starts_empty_deletes_nothing()
    {
        await StartAsync(Mode.Watching);
        await DeleteAllAsync(Mode.Watching);

        _harness.Recreate("u-2");
        await _harness.HoursAsync(1);
        AssertKeepsLast(3);

        string[] earlier = [.. _harness.Kept.Keys];
        _harness.Form("u-3");
        await _harness.HoursAsync(5);
        Assert.Empty(earlier.Except(_harness.Kept.Keys));
    }

    [Fact]
    public async Task An_import_brings_the_objects_back_and_each_file_is_listed_once()
    {
        await StartAsync(Mode.Watching);
        await DeleteAllAsync(Mode.Watching);

        _harness.Api.Change<V1KvCluster>("demo", each => each.Spec.Snapshots!.ImportExisting = true);
        await _harness.StepAsync(20);

        Assert.Equal(_harness.Snapshots.Select(each => each.Name()), Entries().Select(each => each.Name()).Reverse());
        AssertKeepsLast(3);
    }

    [Fact]
    public async Task A_file_that_a_new_cluster_starts_from_does_not_expire()
    {
        await StartAsync(Mode.Watching);
        await DeleteAllAsync(Mode.Watching);
        var location = new SnapshotLocation { S3 = new() { Bucket = "bucket", Key = _harness.Written[0][12..] } };
        _harness.Api.Add(new V1KvCluster
        {
            Metadata = new() { Name = "new", NamespaceProperty = "default" },
            Spec = new() { Bootstrap = new() { FromSnapshot = new() { Location = location } } },
        });

        await _harness.HoursAsync(1);

        AssertKeepsLast(4);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_damaged_or_forged_ledger_deletes_nothing_and_stops_nothing(bool isForged)
    {
        await StartAsync(Mode.Watching);
        await DeleteAllAsync(Mode.Watching);
        V1KvSnapshot[] entries = Entries();
        Array.ForEach(entries, each => each.Status.Owner = "$(AWS_SECRET_ACCESS_KEY)");
        byte[] forged = PackedData.Pack(Encoding.UTF8.GetBytes(KubernetesJson.Serialize(entries)));
        _harness.Api.Change<V1Secret>(Ledger, each => each.Data[SnapshotLedger.Key] = isForged ? forged : [1, 2, 3]);

        await _harness.HoursAsync(2);

        AssertKeepsLast(5);
        Assert.DoesNotContain(_harness.Events, each => each.StartsWith("SnapshotExpired", Ordinal));
    }

    [Fact]
    public async Task Retention_goes_on_if_the_ledger_is_refused()
    {
        _harness.CallFaultInjector.Forbid = call => call.What == "create V1Secret";
        await StartAsync(Mode.Watching);

        await _harness.HoursAsync(2);

        AssertKeepsLast(3);
        Assert.Contains(_harness.Events, each => each.Contains($"in the Secret {Ledger}", Ordinal));
    }

    [Fact]
    public async Task A_full_ledger_fits_into_a_Secret()
    {
        await StartAsync(Mode.Watching);
        V1KvSnapshot[] many = [.. Enumerable.Range(0, SnapshotLedger.EntriesMax + 1).Select(Vary)];
        var ledger = new SnapshotLedger(_harness.Api, null!, "default", "demo");
        await ledger.LoadAsync(CancellationToken.None);

        await ledger.SaveAsync(many, gone: [], layout: null, CancellationToken.None);

        Assert.Equal(SnapshotLedger.EntriesMax, Entries().Length);
        Assert.InRange(Stored().Length, 1, 800_000);

        V1KvSnapshot Vary(int number)
        {
            V1KvSnapshot snapshot = KubernetesJson.Clone(_harness.Snapshots[0]);
            snapshot.Metadata.Name = $"demo-{number}";
            snapshot.Metadata.Uid = snapshot.Status.Owner = $"{Guid.NewGuid()}";
            snapshot.Status.Sha256 = $"{Guid.NewGuid():N}{Guid.NewGuid():N}";
            snapshot.Status.CompletedAt += TimeSpan.FromHours(number);
            return snapshot;
        }
    }

    private async Task StartAsync(Mode mode)
    {
        WatchedDeletions.Define(_harness.Api);
        _harness.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _harness.AddSecret();
        if (mode == Mode.WithFinalizers)
            _harness.CallFaultInjector.Forbid = call => call.What == "get V1CustomResourceDefinition";
        _harness.StartWatching();
        _harness.Schedule(keepLast: 3);
        await _harness.HoursAsync(3);
    }

    private Task DeleteAllAsync(Mode mode)
    {
        foreach (V1KvSnapshot snapshot in _harness.Snapshots)
            _harness.Delete(snapshot.Name());
        if (mode == Mode.Down)
            _harness.StartWatching();
        return _harness.StepAsync();
    }

    private void AssertKeepsLast(int count) => Assert.Equal(
        _harness.Written[^count..].Order(StringComparer.Ordinal), _harness.Kept.Keys.Order(StringComparer.Ordinal));

    private byte[] Stored() =>
        _harness.Api.All<V1Secret>().Single(each => each.Name() == Ledger).Data[SnapshotLedger.Key];

    private V1KvSnapshot[] Entries() =>
        KubernetesJson.Deserialize<V1KvSnapshot[]>(Encoding.UTF8.GetString(PackedData.Unpack(Stored())));
}
