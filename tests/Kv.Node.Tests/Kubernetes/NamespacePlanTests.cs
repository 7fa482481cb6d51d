using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Kubernetes;

public sealed class NamespacePlanTests
{
    private const string Deleting = """{"metadata":{"deletionTimestamp":"2027-01-01T00:00:00Z"}}""";
    private const string NewUid = """{"metadata":{"uid":"new"}}""";
    private const string Set = "statefulsets/shop/db";
    private const string Claim = "persistentvolumeclaims/shop/data";

    private readonly ObjectStore _old = new ObjectStore().Put("namespaces/shop");
    private readonly ObjectStore _live = new();

    [Fact]
    public async Task Keys_are_selected_by_their_structure()
    {
        _old.Put("configmaps/shop/a").Put("example.com/widgets/shop/b").Put("services/specs/shop/c");
        _old.Put("configmaps/other/shop").Put("example.com/sites/shop").Put("configmaps/shop2/a").Put("roles/shop");

        Assert.Equal(
            ["namespaces/shop Create", "configmaps/a Create", "widgets.example.com/b Create", "services/c Create"],
            await FatesAsync());
    }

    [Theory]
    [InlineData("events/shop/a", "{}", UndoAction.Left)]
    [InlineData("secrets/shop/a", Deleting, UndoAction.Left)]
    [InlineData(Claim, Deleting, UndoAction.Withheld)]
    [InlineData("services/specs/shop/a", """{"spec":{"healthCheckNodePort":30005}}""", UndoAction.Withheld)]
    [InlineData("pods/shop/a", "{}", UndoAction.Withheld)]
    [InlineData("jobs/shop/a", "{}", UndoAction.Withheld)]
    [InlineData(
        "jobs/shop/a", """{"status":{"conditions":[{"type":"Failed","status":"False"}]}}""", UndoAction.Withheld)]
    [InlineData(
        "jobs/shop/a", """{"status":{"conditions":[{"type":"Complete","status":"True"}]}}""", UndoAction.Create)]
    [InlineData("services/endpoints/shop/a", "{}", UndoAction.Create)]
    [InlineData("services/endpoints/shop/web", "{}", UndoAction.Left)]
    [InlineData("services/specs/shop/a", """{"spec":{"clusterIP":"10.0.0.5"}}""", UndoAction.Withheld)]
    [InlineData("services/specs/shop/a", """{"spec":{"ports":[{"nodePort":30005}]}}""", UndoAction.Withheld)]
    [InlineData("services/specs/shop/a", """{"spec":{"clusterIP":"10.0.0.6"}}""", UndoAction.Create)]
    public async Task The_kind_and_the_content_decide(string name, string json, UndoAction fate)
    {
        _old.Put("services/specs/shop/web", """{"spec":{"selector":{"a":"b"}}}""").Put(name, json);
        _live.Put("services/specs/other/x", """{"spec":{"clusterIPs":["10.0.0.5"],"ports":[{"nodePort":30005}]}}""");

        LostObject lost = await FindAsync(name);

        Assert.Equal((fate, fate == UndoAction.Withheld), (lost.Fate, lost.Note is not null));
    }

    [Theory]
    [InlineData(null, "was deleted")]
    [InlineData(Deleting, "was deleted")]
    [InlineData("""{"spec":{"claimRef":{"uid":"another"}}}""", "belongs to another claim")]
    public async Task A_claim_comes_back_and_names_its_lost_volume(string? volume, string fault)
    {
        _old.Put(Claim, """{"spec":{"volumeName":"pv-1"}}""");
        if (volume is not null)
            _live.Put("persistentvolumes/pv-1", volume);

        LostObject claim = await FindAsync(Claim);

        Assert.Equal(UndoAction.Create, claim.Fate);
        Assert.Contains($"pv-1 {fault}", claim.Note);
    }

    [Theory]
    [InlineData("example.com/sites/main", "{}", UndoAction.Create)]
    [InlineData("example.com/sites/main", null, UndoAction.Withheld)]
    [InlineData("example.com/sites/main", NewUid, UndoAction.Withheld)]
    [InlineData("namespaces/shop", NewUid, UndoAction.Withheld)]
    [InlineData(Set, NewUid, UndoAction.Withheld)]
    [InlineData(Set, Deleting, UndoAction.Withheld)]
    [InlineData("pods/shop/bare", null, UndoAction.Withheld)]
    public async Task A_claim_comes_back_only_with_its_owner(string owner, string? now, UndoAction fate)
    {
        _old.Put(owner).Put(Claim, "{}", owner);
        if (now is not null)
            _live.Put(owner, now);

        Assert.Equal(fate, (await FindAsync(Claim)).Fate);
    }

    [Fact]
    public async Task A_namespace_that_is_being_deleted_or_encrypted_is_refused()
    {
        _live.Put("namespaces/shop", Deleting);
        Assert.Contains("is still being deleted", await RefusalAsync());
        _live.Delete("namespaces/shop");
        _old.Put("namespaces/shop", Deleting);
        Assert.Contains("name an earlier one", await RefusalAsync());
        _old.PutEncrypted("namespaces/shop");
        Assert.Contains("name a moment before the deletion", await RefusalAsync());
        Assert.Single((await _old.PlanAsync(_live, isMomentNamed: true)));

        async Task<string> RefusalAsync() =>
            (await Assert.ThrowsAsync<CommandFailedException>(() => _old.PlanAsync(_live))).Message;
    }

    [Fact]
    public async Task Objects_that_appear_after_the_plan_are_kept_and_their_dependents_wait()
    {
        _old.Put("serviceaccounts/shop/default").Put(Set).Put(Claim, "{}", Set).Put("secrets/shop/a");
        IReadOnlyList<LostObject> plan = await _old.PlanAsync(_live);
        _live.Put("serviceaccounts/shop/default", NewUid).Put(Set, NewUid);

        await _old.WriteAsync(plan, _live);

        Assert.Equal(
            [
                "namespaces/shop Create", "persistentvolumeclaims/data Conflict", "secrets/a Create",
                "serviceaccounts/default Present", "statefulsets/db Conflict",
            ],
            FatesOf(plan));
        Assert.Contains("\"new\"", _live[Set]!.Value.ToStringUtf8());
        Assert.Null(_live[Claim]);
    }

    [Fact]
    public async Task A_claim_is_not_written_if_its_owner_is_replaced_after_the_plan()
    {
        IReadOnlyList<LostObject> plan = await _old.Put(Set).Put(Claim, "{}", Set).PlanAsync(_live.Put(Set));
        _live.Delete(Set);
        _live.Put(Set, NewUid);

        await _old.WriteAsync(plan, _live);

        Assert.Contains("persistentvolumeclaims/data Conflict", FatesOf(plan));
    }

    [Fact]
    public async Task An_encrypted_Secret_that_was_created_again_is_named()
    {
        _old.PutEncrypted("secrets/shop/a");
        _live.PutEncrypted("secrets/shop/a");

        Assert.Contains("may be a new one", (await FindAsync("secrets/shop/a")).Note);
    }

    [Fact]
    public async Task A_namespace_whose_owner_is_gone_names_that_owners_key()
    {
        _old.Put("example.com/tenants/t").Put("namespaces/shop", "{}", "example.com/tenants/t");

        var refusal = await Assert.ThrowsAsync<CommandFailedException>(() => _old.PlanAsync(_live));

        Assert.Contains("--prefix /plane/example.com/tenants/t", refusal.Message);
    }

    [Fact]
    public async Task An_object_that_is_deleted_again_is_reported_unless_it_expires()
    {
        _old.Put(Set).PutEncrypted("secrets/shop/a").Put(
            "jobs/shop/a",
            """{"spec":{"ttlSecondsAfterFinished":0},"status":{"conditions":[{"type":"Failed","status":"True"}]}}""");
        IReadOnlyList<LostObject> plan = await _old.PlanAsync(_live);

        await _old.WriteAsync(plan, _live, settle: () =>
        {
            Array.ForEach([Set, "secrets/shop/a", "jobs/shop/a"], _live.Delete);
            _live.PutEncrypted("secrets/shop/a");
        });

        Assert.Equal(
            ["namespaces/shop Create", "jobs/a Left", "secrets/a Vanished", "statefulsets/db Vanished"], FatesOf(plan));
    }

    [Fact]
    public async Task An_owner_appears_together_with_its_claims_and_each_claim_ends_with_a_revision_of_its_own()
    {
        for (int at = 0; at < 60; at++)
            _old.Put($"secrets/shop/s{at}");
        string[] claims = [.. Enumerable.Range(0, 9).Select(at => $"{Claim}-{at}")];
        _old.Put(Set);
        Array.ForEach(claims, claim => _old.Put(claim, "{}", Set));

        await _old.WriteAsync(await _old.PlanAsync(_live), _live);

        Assert.All(claims, claim => Assert.Equal(_live[Set]!.CreateRevision, _live[claim]!.CreateRevision));
        Assert.Distinct(claims.Select(claim => _live[claim]!.ModRevision));
    }

    private static IEnumerable<string> FatesOf(IReadOnlyList<LostObject> plan) =>
        plan.Select(each => $"{each.Kind}/{each.Name} {each.Fate}");

    private async Task<IEnumerable<string>> FatesAsync() => FatesOf(await _old.PlanAsync(_live));

    private async Task<LostObject> FindAsync(string name) =>
        (await _old.PlanAsync(_live)).Single(each => each.Key == _old[name]!.Key);
}
