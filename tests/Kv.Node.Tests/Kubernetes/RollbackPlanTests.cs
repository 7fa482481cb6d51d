using Kv.Backup;
using Kv.Primitives;
using static Kv.Backup.UndoAction;

namespace Kv.Node.Tests.Kubernetes;

public sealed class RollbackPlanTests
{
    private const string One = """{"spec":{"replicas":1}}""";
    private const string Two = """{"spec":{"replicas":2}}""";
    private const string TwoReady = """{"spec":{"replicas":2},"status":{"ready":2}}""";
    private const string Deleting = """{"metadata":{"deletionTimestamp":"2027-01-01T00:00:00Z"}}""";
    private const string NewUid = """{"metadata":{"uid":"new"}}""";
    private const string Finalized = """{"metadata":{"uid":"new","finalizers":["a"]}}""";
    private const string WithAddress = """{"spec":{"clusterIP":"1"}}""";
    private const string Retained = """{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}""";
    private const string Managed = """{"metadata":{"labels":{"kube-aggregator.kubernetes.io/automanaged":"true"}}}""";
    private const string Web = "deployments/shop/web";
    private const string Set = "statefulsets/shop/my-db";
    private const string Secret = "secrets/shop/a";
    private const string Tenant = "example.com/tenants/t";
    private const string Database = "example.com/databases/shop/main";
    private const string Claim = "persistentvolumeclaims/shop/data-my-db-1";

    private const string Shrinking =
        """{"spec":{"replicas":1,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"}}}""";

    private readonly ObjectStore _old =
        new ObjectStore().Put("namespaces/shop").Put("namespaces/default").Put("namespaces/kube-system");

    [Theory]
    [InlineData(Web, One, Two, Update)]
    [InlineData(Web, One, null, Create)]
    [InlineData(Database, """{"allow":1}""", """{"deny":1}""", Update)]
    [InlineData(Web, null, One, Delete)]
    [InlineData(Web, One, NewUid, Update)]
    [InlineData(Web, Two, TwoReady, Left)]
    [InlineData(Web, Deleting, One, Left)]
    [InlineData(Web, null, Deleting, Left)]
    [InlineData(Web, One, Deleting, Withheld)]
    [InlineData(Web, null, Finalized, Withheld)]
    [InlineData(Web, One, Finalized, Withheld)]
    [InlineData("leases/shop/a", One, Two, Left)]
    [InlineData("masterleases/10.0.0.1", null, One, Left)]
    [InlineData("minions/a", null, One, Left)]
    [InlineData("minions/a", One, null, Withheld)]
    [InlineData("services/endpoints/default/kubernetes", One, Two, Left)]
    [InlineData("jobs/shop/a", One, Two, Left)]
    [InlineData("pods/shop/a", One, Two, Left)]
    [InlineData("serviceaccounts/shop/default", null, One, Left)]
    [InlineData("serviceaccounts/shop/default", One, NewUid, Present)]
    [InlineData("services/specs/shop/a", """{"spec":{"clusterIP":"1"},"a":1}""", WithAddress, Update)]
    [InlineData("namespaces/new", null, One, Withheld)]
    [InlineData("namespaces/old", Deleting, null, Withheld)]
    [InlineData("apiregistration.k8s.io/apiservices/a", Managed, null, Left)]
    [InlineData("apiregistration.k8s.io/apiservices/a", One, null, Create)]
    [InlineData("apiextensions.k8s.io/customresourcedefinitions/a", null, One, Withheld)]
    [InlineData("apiextensions.k8s.io/customresourcedefinitions/a", One, Two, Withheld)]
    [InlineData(Claim, null, One, Withheld)]
    [InlineData(Claim, One, Two, Withheld)]
    [InlineData(Claim, One, NewUid, Withheld)]
    [InlineData("snapshot.storage.k8s.io/volumesnapshots/shop/a", null, One, Withheld)]
    [InlineData("persistentvolumes/a", null, One, Withheld)]
    [InlineData("persistentvolumes/a", One, Two, Withheld)]
    [InlineData("persistentvolumes/a", """{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}""", null, Withheld)]
    [InlineData("persistentvolumes/a", Retained, null, Create)]
    public async Task The_kind_and_both_versions_decide(string name, string? then, string? now, UndoAction fate)
    {
        ObjectStore live = _old.Copy();
        if (then is not null)
            _old.Put(name, then);
        if (now is not null)
            live.Put(name, now);
        ObjectStore expected = fate is Create or Update or Delete ? _old : live.Copy();

        LostObject lost = Assert.Single(await RollBackAsync(live));

        Assert.Equal((fate, fate == Withheld || (fate, now) == (Update, NewUid)), (lost.Fate, lost.Note is not null));
        Assert.Equal(expected[name]?.Value, live[name]?.Value);
    }

    [Fact]
    public async Task A_new_object_stays_by_default() =>
        Assert.Equal(KeepNew, FateOf(await _old.PlanRollbackAsync(_old.Copy().Put(Web), deletesNew: false), "web"));

    [Fact]
    public async Task A_claim_does_not_warn_of_a_volume_that_comes_back_with_it()
    {
        ObjectStore live = _old.Copy();
        _old.Put("persistentvolumes/a", Retained).Put(Claim, """{"spec":{"volumeName":"a"}}""");

        Assert.All(await RollBackAsync(live), each => Assert.Equal((Create, null), (each.Fate, each.Note)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(One)]
    [InlineData(NewUid)]
    public async Task The_owners_of_a_new_claim_keep_their_state(string? then)
    {
        ObjectStore live = _old.Copy().Put(Database, Two).Put(Set, Two, Database).Put(Claim, "{}", Set);
        if (then is not null)
            _old.Put(Database, then);

        Assert.All(await RollBackAsync(live), each => Assert.Equal(Withheld, each.Fate));
    }

    [Fact]
    public async Task An_owner_goes_back_if_it_had_all_its_claims()
    {
        ObjectStore live = _old.Put(Set, One).Put(Claim, "{}", Set).Copy().Put(Set, Two);

        Assert.Equal(Update, Assert.Single(await RollBackAsync(live)).Fate);
    }

    [Theory]
    [InlineData(Shrinking, Two, Withheld)]
    [InlineData(One, Shrinking, Withheld)]
    [InlineData(One, Two, Update)]
    public async Task A_StatefulSet_shrinks_only_if_it_keeps_its_claims(string then, string now, UndoAction fate)
    {
        ObjectStore live = _old.Put(Set, then).Put(Claim).Copy().Put(Set, now);
        _old.Put("horizontalpodautoscalers/shop/a", """{"spec":{"scaleTargetRef":{"name":"my-db"}}}""");

        IReadOnlyList<LostObject> plan = await RollBackAsync(live);

        Assert.Equal((fate, fate == Withheld), (FateOf(plan, "my-db"), FateOf(plan, "a") == Withheld));
    }

    [Theory]
    [InlineData("pods/shop/my-db-1", Withheld)]
    [InlineData("pods/shop/other", Create)]
    public async Task A_StatefulSet_does_not_come_back_to_delete_the_claim_of_an_orphan(string pod, UndoAction fate)
    {
        ObjectStore live = _old.Copy().Put(Claim).Put(pod);
        _old.Put(Set, Shrinking);

        Assert.Equal(fate, FateOf(await _old.PlanRollbackAsync(live), "my-db"));
        Assert.Equal(fate, FateOf(await _old.PlanAsync(live), "my-db"));
    }

    [Fact]
    public async Task The_owner_of_a_namespace_with_a_claim_stays()
    {
        ObjectStore live = _old.Put(Claim).Copy().Put(Tenant).Put("namespaces/shop", "{}", Tenant);

        Assert.Equal(Withheld, FateOf(await _old.PlanRollbackAsync(live, within: "example.com/"), "t"));
    }

    [Theory]
    [InlineData(false, Delete)]
    [InlineData(true, Conflict)]
    public async Task A_new_owner_is_deleted_only_after_it_has_released_an_older_object(bool changes, UndoAction fate)
    {
        ObjectStore live = _old.Put(Secret).Copy().Put(Tenant).Put(Web, "{}", Tenant).Put(Secret, "{}", Web);
        IReadOnlyList<LostObject> plan = await _old.PlanRollbackAsync(live);
        if (changes)
            live.Put(Secret, One, Web);
        live.OnWritten = () => Assert.Equal(_old[Secret]!.Value, live[Secret]!.Value);

        await _old.WriteAsync(plan, live);

        Assert.Equal((fate, fate), (FateOf(plan, "t"), FateOf(plan, "web")));
    }

    [Fact]
    public async Task The_owners_of_what_is_withheld_stay()
    {
        ObjectStore live = _old.Copy().Put(Tenant).Put(Web, "{}", Tenant).Put(Secret, Finalized, Web);

        Assert.All(await RollBackAsync(live), each => Assert.Equal(Withheld, each.Fate));
    }

    [Fact]
    public async Task A_node_that_exists_counts_as_an_owner()
    {
        ObjectStore live = _old.Put("minions/n").Put(Secret, One, "minions/n").Copy().Put(Secret, Two, "minions/n");

        Assert.Equal(Update, Assert.Single(await RollBackAsync(live)).Fate);
    }

    [Theory]
    [InlineData(true, "2999")]
    [InlineData(false, "20")]
    public async Task A_CronJob_does_not_get_its_old_status(bool exists, string year)
    {
        const string Job = "cronjobs/shop/a";
        ObjectStore live = _old.Copy();
        _old.Put(Job, """{"spec":"old","status":{"lastScheduleTime":"1999"}}""");
        if (exists)
            live.Put(Job, """{"spec":"new","status":{"lastScheduleTime":"2999"}}""");

        await RollBackAsync(live);

        Assert.Contains("\"old\"", live[Job]!.Value.ToStringUtf8());
        Assert.Contains($"\"status\":{{\"lastScheduleTime\":\"{year}", live[Job]!.Value.ToStringUtf8());
    }

    [Theory]
    [InlineData("""{"spec":{"versions":[{"subresources":{"status":{}}}]}}""", """generation":3.*size":9""")]
    [InlineData("{}", """generation":1.*size":1""")]
    public async Task An_operator_sees_an_update_as_an_edit(string definition, string pattern)
    {
        _old.Put("apiextensions.k8s.io/customresourcedefinitions/databases.example.com", definition);
        ObjectStore live = _old.Copy().Put(Database, """{"metadata":{"generation":2},"spec":9,"status":{"size":9}}""");
        _old.Put(Database, """{"metadata":{"generation":1},"spec":"<\u00e4>","status":{"size":1}}""");

        await RollBackAsync(live);

        Assert.Matches(pattern, live[Database]!.Value.ToStringUtf8());
        Assert.DoesNotContain(await _old.PlanRollbackAsync(live), each => each.Fate == Update);
    }

    [Theory]
    [InlineData("")]
    [InlineData("persistentvolumeclaims/")]
    public async Task A_control_plane_is_not_taken_back_to_before_its_start(string within)
    {
        var refusal = await Assert.ThrowsAsync<CommandFailedException>(
            () => new ObjectStore().PlanRollbackAsync(_old.Put(Claim), within: within));

        Assert.Contains("did not exist at that moment", refusal.Message);
    }

    [Fact]
    public async Task Nodes_and_volumes_come_back_if_a_client_has_deleted_all_keys()
    {
        const string Volume = "persistentvolumes/a";
        const string Bound =
            $$$$"""{"spec":{"claimRef":{"namespace":"shop","name":"data-my-db-1","uid":"{{{{Claim}}}}"}}}""";
        _old.Put(Volume, Bound).Put("minions/n").Put(Set).Put(Claim, "{}", Set);
        var live = new ObjectStore();
        live.OnWritten = () => Assert.True(live[Volume] is null || live[Claim] is not null);

        await RollBackAsync(live);

        Assert.Equal(_old.Names, live.Names);
    }

    [Fact]
    public async Task A_prefix_that_names_a_node_brings_it_back()
    {
        ObjectStore live = _old.Copy();

        Assert.Equal(Create, FateOf(await _old.Put("minions/n").PlanRollbackAsync(live, within: "minions/n"), "n"));
    }

    [Fact]
    public async Task Other_data_is_left_to_the_plain_undo()
    {
        ObjectStore live = _old.Copy();
        Assert.Empty(await _old.PutRaw("jobs/a", """{"a":1}""").PlanRollbackAsync(live));

        ObjectStore other = new ObjectStore().PutRaw("namespaces/kube-system", "a").PutRaw("namespaces/default", "a");
        Assert.Empty(await other.Put(Web).PlanRollbackAsync(new ObjectStore()));
    }

    [Fact]
    public async Task An_encrypted_claim_protects_whatever_could_own_it()
    {
        ObjectStore live = _old.Copy().PutEncrypted(Claim).Put(Web).Put("secrets/shop/a").Put("deployments/other/b");

        IReadOnlyList<LostObject> plan = await RollBackAsync(live);

        Assert.Equal((Withheld, Delete, Delete), (FateOf(plan, "web"), FateOf(plan, "a"), FateOf(plan, "b")));
    }

    [Fact]
    public async Task An_object_is_not_given_an_owner_that_is_gone()
    {
        ObjectStore live = _old.Put("pods/shop/bare").Put("secrets/shop/a", "{}", "pods/shop/bare").Copy();
        live.Put("secrets/shop/a").Delete("pods/shop/bare");

        Assert.Equal(Withheld, FateOf(await RollBackAsync(live), "a"));
    }

    [Fact]
    public async Task Nothing_is_written_into_a_namespace_that_is_being_deleted()
    {
        ObjectStore live = _old.Copy().Put("namespaces/shop", Deleting);
        _old.Put(Claim);

        Assert.Equal([Withheld, Withheld], (await RollBackAsync(live)).Select(each => each.Fate));
    }

    [Theory]
    [InlineData(TwoReady, Update, Delete)]
    [InlineData("""{"spec":{"replicas":2},"metadata":{"labels":{"a":"b"}}}""", Conflict, Conflict)]
    public async Task Only_a_status_may_change_after_the_plan(string later, UndoAction changed, UndoAction added)
    {
        ObjectStore live = _old.Put(Web, One).Copy().Put(Web, Two).Put(Set, Two).Put("secrets/shop/collected");
        IReadOnlyList<LostObject> plan = await _old.PlanRollbackAsync(live);
        live.Put(Web, later).Put(Set, later).Delete("secrets/shop/collected");

        await _old.WriteAsync(plan, live);

        Assert.Equal((changed, added, Delete), (FateOf(plan, "web"), FateOf(plan, "my-db"), FateOf(plan, "collected")));
        bool isBack = live[Web]!.Value.ToStringUtf8().Contains("\"replicas\":1", StringComparison.Ordinal);
        Assert.Equal((changed == Update, added == Delete), (isBack, live[Set] is null));
    }

    [Fact]
    public async Task An_object_that_has_taken_a_name_is_deleted_first()
    {
        ObjectStore live = _old.Put(Web).Copy().Put(Web, NewUid);

        await RollBackAsync(live);

        Assert.Equal(live[Web]!.ModRevision, live[Web]!.CreateRevision);
    }

    private static UndoAction FateOf(IReadOnlyList<LostObject> plan, string name) =>
        plan.Single(each => each.Name == name).Fate;

    private async Task<IReadOnlyList<LostObject>> RollBackAsync(ObjectStore live)
    {
        IReadOnlyList<LostObject> plan = await _old.PlanRollbackAsync(live);
        await _old.WriteAsync(plan, live);
        return plan;
    }
}
