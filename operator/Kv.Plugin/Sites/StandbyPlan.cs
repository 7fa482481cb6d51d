using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The settings that the user has chosen for a standby.</summary>
/// <param name="Credentials">The Secret with which the standby reads the source's archive. If it is null, the source's
/// Secret is copied.</param>
internal sealed record StandbyChoices(SiteBucket Bucket, string? StorageClass, string? Credentials)
{
    /// <summary>Whether even a cluster that has had data gives up its <see cref="SiteIdentity"/>.</summary>
    public bool ReplacesIdentity { get; init; }
}

/// <summary>Everything that must be created or changed to give a source a standby. Making the plan changes
/// nothing.</summary>
/// <param name="Target">The second site's KvCluster in its present state. At a new site, this object has only a name
/// and a namespace.</param>
/// <param name="Spec">The spec that the second site's KvCluster will get.</param>
internal sealed record StandbyPlan(ClusterView Source, ClusterView Target, TargetKind Kind, JsonObject Spec)
{
    /// <summary>The objects that the standby needs, in the order in which they must be created.</summary>
    public IReadOnlyList<ObjectCopy> Copies { get; private init; } = [];

    public IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>How an existing standby must change to follow the source. It is null if no change is needed.</summary>
    public Redirection? Redirection { get; private init; }

    /// <summary>Whether the plan changes the spec of an existing KvCluster.</summary>
    public bool NeedsPatch => Kind is TargetKind.OldSource or TargetKind.Unformed || Redirection is not null;

    public bool ChangesAnything =>
        Kind == TargetKind.NewSite || NeedsPatch || Target.Spec.IsTrue(SpecField.Hibernated) ||
        Copies.Any(each => each.IsChange);

    public JsonObject Manifest
    {
        get
        {
            JsonObject manifest = ManifestOf(Target.Name, Target.Namespace);
            manifest["spec"] = Spec.DeepClone();
            return manifest;
        }
    }

    /// <summary>The merge patch that gives an existing KvCluster the planned spec.</summary>
    public JsonObject Patch => JsonPaths.Nest("spec", JsonPaths.PatchBetween(Target.Spec!.AsObject(), Spec));

    /// <summary>The lines of the plan that the user confirms, without the warnings.</summary>
    public IEnumerable<string> Summary => Kind switch
    {
        TargetKind.NewSite =>
        [
            $"Result: {Target.Arguments} will be a new standby of {Source.Arguments}, with the same settings. It " +
                $"follows the archive in {Destinations.Describe(Source.ArchiveDestination)}.",
            "Kept: The source does not change.",
        ],
        TargetKind.Unformed =>
        [
            $"Result: {Target.Arguments} has never had data, and will become a standby of {Source.Arguments}.",
            "Kept: Its settings stay. The source does not change.",
        ],
        TargetKind.OldSource =>
        [
            $"Result: {Target.Arguments} will stop being the cluster {Target.Id}, and become a standby of " +
                $"{Source.Arguments}.",
            "Kept: Its settings stay. Its volumes are set aside, and kept until you delete them.",
            "Next: The standby gets a new volume, and fetches the source's data.",
        ],
        _ => Redirection?.Describe(Source, Target) ??
            [$"Result: {Target.Arguments} is a standby already, and keeps its settings."],
    };

    public static async Task<StandbyPlan> MakeAsync(
        ClusterView source, SiteReader sites, string name, StandbyChoices choices)
    {
        StandbyChecks.RequireSource(source);
        JsonNode? found = await sites.To.GetIfExistsAsync($"{ClusterView.Resource}/{name}");
        var target = new ClusterView(found ?? ManifestOf(name, sites.To.Namespace!), sites.To);
        JsonNode[] restores = target.IsSealed ? (await sites.From.GetAsync(ClusterView.Restores)).Items("items") : [];
        TargetKind kind = found is null ? TargetKind.NewSite : StandbyChecks.Classify(source, target, restores);
        if (kind == TargetKind.Unformed)
            await SiteIdentity.RequireNoVolumesAsync(sites.To, target);
        Redirection? redirection = kind == TargetKind.Standby ? Redirection.Find(source, target) : null;
        JsonObject spec = kind switch
        {
            TargetKind.NewSite => StandbySpecs.OfNewSite(source, target, choices.Bucket, choices.StorageClass),
            TargetKind.Unformed => StandbySpecs.OfUnformed(source, target),
            TargetKind.OldSource => StandbySpecs.OfOldSource(source, target),
            _ when redirection is not null => StandbySpecs.OfRedirected(source, target, redirection),
            _ => target.Spec!.DeepClone().AsObject(),
        };

        bool getsNewFolder = kind != TargetKind.Standby || redirection is { KeepsFolder: false };
        IReadOnlyList<ObjectCopy> secrets = await new SecretCopies(sites, source, name, spec)
            .ListAsync(mayRename: getsNewFolder, choices.Credentials);
        UserCopies users = await UserCopies.ListAsync(sites, source.Name, name);
        IEnumerable<ObjectCopy> copies = secrets.Concat(users.Copies);
        bool givesUpIdentity = kind != TargetKind.NewSite &&
            (choices.ReplacesIdentity || SiteIdentity.HasNeverHadData(target));
        var plan = new StandbyPlan(source, target, kind, spec)
        {
            Copies = [.. givesUpIdentity ? copies.Select(each => each.WithSourcesIdentity()) : copies],
            Redirection = redirection,
        };
        return plan with { Warnings = [.. StandbyWarnings.Of(plan, choices, users.Surplus)] };
    }

    private static JsonObject ManifestOf(string name, string @namespace) =>
        ObjectCopy.ManifestOf(ResourceKinds.ApiVersion, ResourceKinds.Cluster, name, @namespace);
}
