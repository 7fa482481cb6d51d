using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Loops;

/// <summary>The garbage collector. Deletes objects whose owners no longer exist, completes foreground deletions, and
/// empties terminating namespaces and CRDs. Each round scans all objects, since a sandbox has only hundreds.</summary>
internal sealed class GarbageCollectionLoop(SandboxClient client)
{
    private const string Foreground = "foregroundDeletion";
    private const string Orphan = "orphan";
    private const string DefinitionFinalizer = "customresourcecleanup.apiextensions.k8s.io";

    private static readonly TimeSpan KindsAgeMax = TimeSpan.FromSeconds(5);

    private readonly Dictionary<(string ApiVersion, string Kind), (string Plural, bool IsNamespaced)> _kinds = [];
    private IReadOnlyList<(string ApiVersion, string Plural)> _listed = [];
    private long _listedAt;

    public async Task RunRoundAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Found> all = await ListAllAsync(cancellationToken);
        ILookup<string, Found> byOwner = all
            .SelectMany(each => each.Value.Items("metadata", "ownerReferences")
                .Select(owner => (Owner: owner.Text("uid") ?? "", Found: each)))
            .ToLookup(pair => pair.Owner, pair => pair.Found, StringComparer.Ordinal);
        var uids = all.Select(each => each.Value.Text("metadata", "uid") ?? "").ToHashSet(StringComparer.Ordinal);
        foreach (Found each in all)
            await HandleAsync(each, all, byOwner, uids, cancellationToken);
    }

    private async Task HandleAsync(
        Found found, IReadOnlyList<Found> all, ILookup<string, Found> byOwner, HashSet<string> uids,
            CancellationToken cancellationToken)
    {
        JsonObject value = found.Value;
        string[] finalizers = [.. value.Texts("metadata", "finalizers")];
        string uid = value.Text("metadata", "uid") ?? "";
        bool isLeaving = value.Text("metadata", "deletionTimestamp") is not null;
        if (isLeaving && finalizers.Contains(Orphan))
            await OrphanAsync(found, byOwner[uid], cancellationToken);
        else if (isLeaving && finalizers.Contains(Foreground))
            await FinishForegroundAsync(found, byOwner[uid], cancellationToken);
        else if (isLeaving && found.Plural == "namespaces")
            await EmptyNamespaceAsync(found, all, cancellationToken);
        else if (isLeaving && found.Plural == "customresourcedefinitions" && finalizers.Contains(DefinitionFinalizer))
            await EmptyDefinitionAsync(found, all, cancellationToken);
        else if (!isLeaving && IsAbandoned(value, uids) && await HasNoOwnerAsync(value, cancellationToken))
            await DeleteAsync(found, "Background", cancellationToken);
    }

    private async Task OrphanAsync(Found owner, IEnumerable<Found> dependents, CancellationToken cancellationToken)
    {
        string uid = owner.Value.Text("metadata", "uid") ?? "";
        foreach (Found dependent in dependents)
        {
            JsonArray left =
            [
                .. dependent.Value.Items("metadata", "ownerReferences")
                    .Where(each => each.Text("uid") != uid).Select(each => each.DeepClone()),
            ];
            JsonObject metadata = Versioned(dependent.Value);
            metadata["ownerReferences"] = left;
            await PatchAsync(dependent, metadata, cancellationToken);
        }

        await RemoveFinalizerAsync(owner, Orphan, cancellationToken);
    }

    private async Task FinishForegroundAsync(
        Found owner, IEnumerable<Found> dependents, CancellationToken cancellationToken)
    {
        string uid = owner.Value.Text("metadata", "uid") ?? "";
        bool isBlocked = false;
        foreach (Found dependent in dependents)
        {
            isBlocked |= dependent.Value.Items("metadata", "ownerReferences").Any(
                each => each.Text("uid") == uid && each.Flag("blockOwnerDeletion"));
            if (dependent.Value.Text("metadata", "deletionTimestamp") is null)
                await DeleteAsync(dependent, "Foreground", cancellationToken);
        }

        if (!isBlocked)
            await RemoveFinalizerAsync(owner, Foreground, cancellationToken);
    }

    private async Task EmptyNamespaceAsync(Found found, IReadOnlyList<Found> all, CancellationToken cancellationToken)
    {
        string space = found.Value.Text("metadata", "name") ?? "";
        Found[] inside = [.. all.Where(each => each.Value.Text("metadata", "namespace") == space)];
        foreach (Found each in inside.Where(each => each.Value.Text("metadata", "deletionTimestamp") is null))
            await DeleteAsync(each, "Background", cancellationToken);
        if (inside.Length > 0)
            return;
        JsonObject finished = found.Value.Copy();
        finished.Ensure("spec")["finalizers"] = new JsonArray();
        await IgnoreGoneAsync(() => client.ReplaceAsync(
            ObjectPath.Core("namespaces", name: space) + "/finalize", finished, cancellationToken));
    }

    private async Task EmptyDefinitionAsync(Found found, IReadOnlyList<Found> all, CancellationToken cancellationToken)
    {
        string group = found.Value.Text("spec", "group") ?? "";
        string plural = found.Value.Text("spec", "names", "plural") ?? "";
        Found[] instances =
        [
            .. all.Where(each => each.Plural == plural
                && each.ApiVersion.StartsWith(group + "/", StringComparison.Ordinal)),
        ];
        foreach (Found each in instances.Where(each => each.Value.Text("metadata", "deletionTimestamp") is null))
            await DeleteAsync(each, "Background", cancellationToken);
        if (instances.Length == 0)
            await RemoveFinalizerAsync(found, DefinitionFinalizer, cancellationToken);
    }

    private static bool IsAbandoned(JsonObject value, HashSet<string> uids)
    {
        JsonObject[] owners = [.. value.Items("metadata", "ownerReferences")];
        return owners.Length > 0 && owners.All(owner => !uids.Contains(owner.Text("uid") ?? ""));
    }

    // Checks with the server, because an owner may have been created after its kind was listed.
    private async Task<bool> HasNoOwnerAsync(JsonObject value, CancellationToken cancellationToken)
    {
        foreach (JsonObject owner in value.Items("metadata", "ownerReferences"))
        {
            string apiVersion = owner.Text("apiVersion") ?? "";
            string name = owner.Text("name") ?? "";
            if (!_kinds.TryGetValue((apiVersion, owner.Text("kind") ?? ""), out var kind))
                return false; // unknown kind, so keep the object
            string space = kind.IsNamespaced ? value.Text("metadata", "namespace") ?? "" : "";
            JsonObject? found =
                await client.FindAsync(ObjectPath.Of(apiVersion, kind.Plural, space, name), cancellationToken);
            if (found is not null && found.Text("metadata", "uid") == owner.Text("uid"))
                return false;
        }

        return true;
    }

    private async Task DeleteAsync(Found found, string policy, CancellationToken cancellationToken)
    {
        JsonObject options = new()
        {
            ["propagationPolicy"] = policy,
            ["preconditions"] = new JsonObject { ["uid"] = found.Value.Text("metadata", "uid") },
        };
        await IgnoreGoneAsync(() => client.DeleteAsync(found.Path, options, cancellationToken));
    }

    private Task RemoveFinalizerAsync(Found found, string finalizer, CancellationToken cancellationToken)
    {
        JsonObject metadata = Versioned(found.Value);
        metadata["finalizers"] = JsonFields.ToArray(
            found.Value.Texts("metadata", "finalizers").Where(each => each != finalizer));
        return PatchAsync(found, metadata, cancellationToken);
    }

    private Task PatchAsync(Found found, JsonObject metadata, CancellationToken cancellationToken) =>
        IgnoreGoneAsync(
            () => client.MergeAsync(found.Path, new JsonObject { ["metadata"] = metadata }, cancellationToken));

    private static JsonObject Versioned(JsonObject value) =>
        new() { ["resourceVersion"] = value.Text("metadata", "resourceVersion") };

    // Objects that were changed or deleted concurrently are handled in the next round.
    private static async Task IgnoreGoneAsync(Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (ApiFaultException fault) when (fault.Code is 404 or 409)
        {
        }
    }

    private async Task<IReadOnlyList<Found>> ListAllAsync(CancellationToken cancellationToken)
    {
        ConcurrentBag<Found> all = [];
        if (_listed.Count == 0 || Stopwatch.GetElapsedTime(_listedAt) > KindsAgeMax)
            (_listed, _listedAt) = (await ListKindsAsync(cancellationToken), Stopwatch.GetTimestamp());
        foreach ((string apiVersion, string plural) in _listed)
        {
            // The kind may have been removed since discovery.
            JsonObject? list = await client.FindAsync(ObjectPath.Of(apiVersion, plural), cancellationToken);
            foreach (JsonObject item in list.Items("items"))
                all.Add(new Found(apiVersion, plural, item));
        }

        return [.. all];
    }

    private async Task<IReadOnlyList<(string ApiVersion, string Plural)>> ListKindsAsync(
        CancellationToken cancellationToken)
    {
        List<(string, string)> kinds = [];
        JsonObject groups = await client.GetAsync("/apis", cancellationToken);
        IEnumerable<string> versions = groups.Items("groups")
            .Select(group => group.Text("preferredVersion", "groupVersion") ?? "").Prepend("v1");
        foreach (string version in versions)
        {
            string path = version == "v1" ? "/api/v1" : $"/apis/{version}";
            JsonObject resources = await client.GetAsync(path, cancellationToken);
            foreach (JsonObject each in resources.Items("resources"))
            {
                string plural = each.Text("name") ?? "";
                if (!each.Texts("verbs").Contains("delete") || plural.Contains('/', StringComparison.Ordinal))
                    continue;
                kinds.Add((version, plural));
                _kinds[(version, each.Text("kind") ?? "")] = (plural, each.Flag("namespaced"));
            }
        }

        // Skip events.k8s.io, which serves the same objects as core events. Events have no owners or dependents.
        return [.. kinds.Where(kind => kind != ("events.k8s.io/v1", "events"))];
    }

    private sealed record Found(string ApiVersion, string Plural, JsonObject Value)
    {
        public string Path => Value.To(ApiVersion, Plural);
    }
}
