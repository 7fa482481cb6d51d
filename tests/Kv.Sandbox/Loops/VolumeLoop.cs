using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Loops;

/// <summary>Provisions volumes as local directories. Supports WaitForFirstConsumer binding, expansion, and the Delete
/// reclaim policy.</summary>
internal sealed class VolumeLoop(
    SandboxClient client, WatchCache claims, WatchCache volumes, WatchCache classes, WatchCache pods, string root)
{
    /// <summary>The provisioner of storage classes that this loop serves.</summary>
    public const string Provisioner = "kvoperator.io/sandbox-directory";

    private const string Protection = "kubernetes.io/pvc-protection";
    private const string SelectedNode = "volume.kubernetes.io/selected-node";

    /// <summary>The annotation that marks the default storage class.</summary>
    public const string DefaultClass = "storageclass.kubernetes.io/is-default-class";

    /// <summary>Whether this loop also replaces Kubernetes' volume controllers: it binds claims, and releases them when
    /// no pod uses them.</summary>
    public required bool IsBinder { get; init; }

    public async Task RunRoundAsync(CancellationToken cancellationToken)
    {
        JsonObject[] known = [.. classes.All];
        foreach (JsonObject claim in claims.All)
            await HandleAsync(claim, known, cancellationToken);
        foreach (JsonObject volume in volumes.All)
            await ReclaimAsync(volume, cancellationToken);
    }

    private async Task HandleAsync(JsonObject claim, JsonObject[] known, CancellationToken cancellationToken)
    {
        bool isLeaving = claim.Text("metadata", "deletionTimestamp") is not null;
        if (isLeaving)
        {
            if (IsBinder && claim.Texts("metadata", "finalizers").Contains(Protection) && !IsUsed(claim))
                await ReleaseAsync(claim, cancellationToken);
            return;
        }

        if (claim.Text("status", "phase") == "Bound")
        {
            await GrowAsync(claim, known, cancellationToken);
            return;
        }

        JsonObject? kind = ClassOf(claim, known);
        if (kind is null || kind.Text("provisioner") != Provisioner)
            return;
        if (kind.Text("volumeBindingMode") == "WaitForFirstConsumer" && NodeOf(claim) is null)
            return;
        await BindAsync(claim, kind, cancellationToken);
    }

    private static JsonObject? ClassOf(JsonObject claim, JsonObject[] known)
    {
        string? name = claim.Text("spec", "storageClassName");
        return name is null
            ? Array.Find(known, each => each.Text("metadata", "annotations", DefaultClass) == "true")
            : Array.Find(known, each => each.Text("metadata", "name") == name);
    }

    private async Task BindAsync(JsonObject claim, JsonObject kind, CancellationToken cancellationToken)
    {
        string name = "pvc-" + claim.Text("metadata", "uid");
        string path = Path.Combine(root, name);
        Directory.CreateDirectory(path);
        JsonNode? size = claim.At("spec", "resources", "requests", "storage");
        JsonObject volume = new()
        {
            ["metadata"] = new JsonObject { ["name"] = name },
            ["spec"] = new JsonObject
            {
                ["capacity"] = new JsonObject { ["storage"] = size?.DeepClone() },
                ["accessModes"] = claim.At("spec", "accessModes")?.DeepClone(),
                ["storageClassName"] = kind.Text("metadata", "name"),
                ["persistentVolumeReclaimPolicy"] = kind.Text("reclaimPolicy") ?? "Delete",
                ["hostPath"] = new JsonObject { ["path"] = path, ["type"] = "DirectoryOrCreate" },
                ["claimRef"] = ReferenceTo(claim),
            },
        };
        if (NodeOf(claim) is { } node)
            volume.Ensure("spec")["nodeAffinity"] = AffinityTo(node);
        if (volumes.Find("", name) is null && await client.FindAsync(ObjectPath.Core("persistentvolumes",
            name: name), cancellationToken) is null)
        {
            await client.CreateAsync(ObjectPath.Core("persistentvolumes"), volume, cancellationToken);
        }

        if (!IsBinder)
            return;
        await client.MergeAsync(
            ObjectPath.Core("persistentvolumes", name: name) + "/status",
            new JsonObject { ["status"] = new JsonObject { ["phase"] = "Bound" } }, cancellationToken);
        string claimPath = claim.To("v1", "persistentvolumeclaims");
        await client.MergeAsync(claimPath, new JsonObject
        {
            ["spec"] = new JsonObject
            {
                ["volumeName"] = name,
                ["storageClassName"] = kind.Text("metadata", "name"),
            },
        }, cancellationToken);
        await client.MergeAsync(claimPath + "/status", new JsonObject
        {
            ["status"] = new JsonObject
            {
                ["phase"] = "Bound",
                ["accessModes"] = claim.At("spec", "accessModes")?.DeepClone(),
                ["capacity"] = new JsonObject { ["storage"] = size?.DeepClone() },
            },
        }, cancellationToken);
    }

    private async Task GrowAsync(JsonObject claim, JsonObject[] known, CancellationToken cancellationToken)
    {
        JsonNode? requested = claim.At("spec", "resources", "requests", "storage");
        bool grows = Quantity.TryRead(requested, out Quantity size)
            && Quantity.TryRead(claim.At("status", "capacity", "storage"), out Quantity has) && size > has;
        if (!grows || ClassOf(claim, known)?.Flag("allowVolumeExpansion") != true)
            return;
        JsonObject capacity = new() { ["storage"] = requested!.DeepClone() };
        await client.MergeAsync(
            ObjectPath.Core("persistentvolumes", name: claim.Text("spec", "volumeName") ?? ""),
            new JsonObject { ["spec"] = new JsonObject { ["capacity"] = capacity.Copy() } }, cancellationToken);
        await client.MergeAsync(
            claim.To("v1", "persistentvolumeclaims") + "/status",
            new JsonObject { ["status"] = new JsonObject { ["capacity"] = capacity } }, cancellationToken);
    }

    private Task<JsonObject> ReleaseAsync(JsonObject claim, CancellationToken cancellationToken) => client.MergeAsync(
        claim.To("v1", "persistentvolumeclaims"),
        new JsonObject
        {
            ["metadata"] = new JsonObject
            {
                ["resourceVersion"] = claim.Text("metadata", "resourceVersion"),
                ["finalizers"] = JsonFields.ToArray(
                    claim.Texts("metadata", "finalizers").Where(each => each != Protection)),
            },
        },
        cancellationToken);

    private async Task ReclaimAsync(JsonObject volume, CancellationToken cancellationToken)
    {
        JsonNode? reference = volume.At("spec", "claimRef");
        if (reference is null || volume.Text("metadata", "deletionTimestamp") is not null)
            return;
        JsonObject? claim = claims.Find(reference.Text("namespace") ?? "", reference.Text("name") ?? "");
        if (claim is not null && claim.Text("metadata", "uid") == reference.Text("uid"))
            return;

        // The claim cache may lag the volume cache, so confirm with the server that the claim was deleted.
        JsonObject? found = await client.FindAsync(ObjectPath.Core(
            "persistentvolumeclaims", reference.Text("namespace") ?? "", reference.Text("name") ?? ""),
            cancellationToken);
        if (found is not null && found.Text("metadata", "uid") == reference.Text("uid"))
            return;
        string path = ObjectPath.Core("persistentvolumes", name: volume.Text("metadata", "name") ?? "");
        if (volume.Text("spec", "persistentVolumeReclaimPolicy") == "Delete")
        {
            if (volume.Text("spec", "hostPath", "path") is { } directory && IsOurs(directory) && Directory.Exists(
                directory))
            {
                Directory.Delete(directory, recursive: true);
            }

            await client.DeleteAsync(path, cancellationToken: cancellationToken);
        }
        else if (volume.Text("status", "phase") != "Released")
        {
            await client.MergeAsync(
                path + "/status",
                new JsonObject { ["status"] = new JsonObject { ["phase"] = "Released" } },
                cancellationToken);
        }
    }

    private bool IsOurs(string directory) =>
        Path.GetFullPath(directory).StartsWith(Path.GetFullPath(root) + "/", StringComparison.Ordinal);

    private IEnumerable<JsonObject> PodsOf(JsonObject claim) => pods.All.Where(pod =>
        pod.Text("metadata", "namespace") == claim.Text("metadata", "namespace")
        && pod.Items("spec", "volumes").Any(volume =>
            volume.Text("persistentVolumeClaim", "claimName") == claim.Text("metadata", "name")));

    private bool IsUsed(JsonObject claim) =>
        PodsOf(claim).Any(pod => pod.Text("status", "phase") is not ("Succeeded" or "Failed"));

    private string? NodeOf(JsonObject claim) => claim.Text("metadata", "annotations", SelectedNode)
        ?? PodsOf(claim).Select(pod => pod.Text("spec", "nodeName")).FirstOrDefault(node => node is { Length: > 0 });

    private static JsonObject ReferenceTo(JsonObject claim) => new()
    {
        ["apiVersion"] = "v1",
        ["kind"] = "PersistentVolumeClaim",
        ["namespace"] = claim.Text("metadata", "namespace"),
        ["name"] = claim.Text("metadata", "name"),
        ["uid"] = claim.Text("metadata", "uid"),
    };

    private static JsonObject AffinityTo(string node) => new()
    {
        ["required"] = new JsonObject
        {
            ["nodeSelectorTerms"] = new JsonArray(new JsonObject
            {
                ["matchExpressions"] = new JsonArray(new JsonObject
                {
                    ["key"] = "kubernetes.io/hostname",
                    ["operator"] = "In",
                    ["values"] = new JsonArray(node),
                }),
            }),
        },
    };
}
