using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Patches;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Loops;

/// <summary>The Deployment controller. A new pod must be ready before an old one is deleted; with the Recreate
/// strategy, old pods are deleted first. The Deployment owns its pods directly, and
/// <see cref="PlaceholderReplicaSets"/> only reports their counts.</summary>
internal sealed class DeploymentLoop(SandboxClient client, WatchCache deployments)
{
    private const string HashLabel = "pod-template-hash";

    private readonly PlaceholderReplicaSets _sets = new(client);

    public async Task RunRoundAsync(CancellationToken cancellationToken)
    {
        foreach (JsonObject deployment in deployments.All)
        {
            if (deployment.Text("metadata", "deletionTimestamp") is null)
                await AdvanceAsync(deployment, cancellationToken);
        }
    }

    private async Task AdvanceAsync(JsonObject deployment, CancellationToken cancellationToken)
    {
        // List pods from the server, because a stale cache could cause an extra pod.
        string pods = ObjectPath.Core("pods", deployment.Text("metadata", "namespace") ?? "");
        string uid = deployment.Text("metadata", "uid") ?? "";
        string hash = HashOf(deployment);
        JsonObject[] own =
        [
            .. (await client.GetAsync(pods, cancellationToken)).Items("items").Where(pod => IsOf(pod, uid)
                && pod.Text("status", "phase") is not ("Succeeded" or "Failed")),
        ];
        JsonObject[] staying = [.. own.Where(pod => pod.Text("metadata", "deletionTimestamp") is null)];
        JsonObject[] fresh = [.. staying.Where(pod => pod.Text("metadata", "labels", HashLabel) == hash)];
        JsonObject[] outdated = [.. staying.Except(fresh)];
        int desired = (int)(deployment.Number("spec", "replicas") ?? 1);
        bool recreates = deployment.Text("spec", "strategy", "type") == "Recreate";
        int readyCount = fresh.Count(IsReady);

        bool mayStart = !recreates || own.Length == fresh.Length;
        for (int missing = desired - fresh.Length; mayStart && missing > 0; missing--)
            await client.CreateAsync(pods, PodOf(deployment, hash), cancellationToken);
        int excess = recreates ? outdated.Length : Math.Min(outdated.Length, staying.Count(IsReady) - desired);
        if (readyCount >= desired)
            excess = outdated.Length;
        IEnumerable<JsonObject> leaving = outdated.OrderBy(IsReady).Take(Math.Max(0, excess))
            .Concat(fresh.OrderBy(IsReady).Take(Math.Max(0, fresh.Length - desired)));
        foreach (JsonObject pod in leaving)
            await client.DeleteAsync(pod.To("v1", "pods"), null, cancellationToken);
        await _sets.WriteAsync(deployment, hash, fresh.Length, readyCount, cancellationToken);
        await WriteStatusAsync(
            deployment, (staying.Length, fresh.Length, staying.Count(IsReady), readyCount), cancellationToken);
    }

    private static bool IsOf(JsonObject pod, string uid) =>
        pod.Items("metadata", "ownerReferences").Any(each => each.Text("uid") == uid);

    private static bool IsReady(JsonObject pod) => pod.Items("status", "conditions").Any(
        each => each.Text("type") == "Ready" && each.Text("status") == "True");

    private static string HashOf(JsonObject deployment) =>
        Convert.ToHexStringLower(SHA256.HashData((deployment.Map("spec", "template") ?? []).ToUtf8()))[..10];

    private static JsonObject PodOf(JsonObject deployment, string hash)
    {
        JsonObject pod = deployment.Map("spec", "template")?.Copy() ?? [];
        JsonObject metadata = pod.Ensure("metadata");
        metadata["generateName"] = $"{deployment.Text("metadata", "name")}-{hash}-";
        metadata.Ensure("labels")[HashLabel] = hash;
        metadata["ownerReferences"] = PlaceholderReplicaSets.OwnedBy(deployment);
        pod["apiVersion"] = "v1";
        pod["kind"] = "Pod";
        return pod;
    }

    private async Task WriteStatusAsync(
        JsonObject deployment,
        (int All, int Updated, int Ready, int UpdatedReady) counts,
        CancellationToken cancellationToken)
    {
        int desired = (int)(deployment.Number("spec", "replicas") ?? 1);
        bool isComplete = counts.UpdatedReady >= desired && counts.All == desired;
        JsonObject status = new()
        {
            ["observedGeneration"] = deployment.Number("metadata", "generation"),
            ["replicas"] = counts.All,
            ["updatedReplicas"] = counts.Updated,
            ["readyReplicas"] = counts.Ready,
            ["availableReplicas"] = counts.Ready,
            ["unavailableReplicas"] = Math.Max(0, desired - counts.Ready),
            ["conditions"] = new JsonArray(
                Condition(deployment, "Available", counts.Ready >= desired,
                    counts.Ready >= desired ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable"),
                Condition(deployment, "Progressing", true,
                    isComplete ? "NewReplicaSetAvailable" : "ReplicaSetUpdated")),
        };
        bool isSame = status.All(pair => JsonFields.AreSame(pair.Value, deployment.At("status", pair.Key)));
        if (!isSame)
        {
            await client.MergeAsync(
                deployment.To("apps/v1", "deployments") + "/status",
                new JsonObject { ["status"] = status },
                cancellationToken);
        }
    }

    private static JsonObject Condition(JsonObject deployment, string type, bool isTrue, string reason)
    {
        string state = isTrue ? "True" : "False";
        JsonObject? before = deployment.Items("status", "conditions").FirstOrDefault(
            each => each.Text("type") == type && each.Text("status") == state);
        return new JsonObject
        {
            ["type"] = type,
            ["status"] = state,
            ["reason"] = reason,
            ["lastTransitionTime"] = before.Text("lastTransitionTime") ?? ManagedFields.Writer.Now,
        };
    }
}
