using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Tells a member what must be in force before it admits its first client. The variables are not part of the
/// template hash, because they matter only for one start.</summary>
internal static class OpeningVariables
{
    public const string Auth = "KV_INITIAL_AUTH";
    public const string Seal = "KV_START_SEALED";

    /// <summary>Whether the pod is the first member of a cluster that must begin with authentication on. A promoted
    /// standby keeps the users of its source until its seal is lifted.</summary>
    public static bool EnablesAuth(ClusterLayout layout, PodStart start, RecoveryRecord? recovery) =>
        layout.Spec.Auth?.Enabled == true &&
        (start == PodStart.FormCluster || (start == PodStart.Succeed && recovery?.Source != RecoverySource.Standby));

    /// <summary>Lets the member create the operator's user and root, and turn authentication on. The Secrets are
    /// optional, because the member needs them only once, and must restart without them.</summary>
    public static async Task AddAuthAsync(
        IKubernetesClient client, V1Pod pod, ClusterLayout layout, ObservedCluster observed, CancellationToken token)
    {
        await GeneratedLogins.CreateAsync(client, layout, token);
        LoginSecret own = LoginSecret.OfOperator(layout)!;
        V1Secret? ownSecret = await GetAsync(own);
        string user = own.Read(ownSecret)?.User ?? throw new BlockedException(
            BlockReason.ForeignObject,
            $"The cluster does not start without authentication. {own.ProblemOf(ownSecret)}");

        // If the operator or its Jobs log in as root, their own Secret decides root's password. The member can do
        // without the Jobs' Secret, so a problem with that must not hold up a restore.
        LoginSecret root = user == GeneratedLogins.Root ? own : LoginSecret.OfJobs(layout)!;
        if (root.IsGenerated || root.Read(await GetAsync(root))?.User != GeneratedLogins.Root)
        {
            root = new LoginSecret(GeneratedLogins.RootSecret(layout));
            await RootNote.PrepareSecretAsync(client, layout, BeginsWithOwnRoot(layout, observed), token);
        }

        Add(
            pod,
            [
                new V1EnvVar { Name = Auth, Value = "true" },
                .. own.Variables("KV_INITIAL_USER", "KV_INITIAL_PASSWORD", isOptional: true),
                root.Variables("", "KV_INITIAL_ROOT_PASSWORD", isOptional: true)[1],
            ]);

        Task<V1Secret?> GetAsync(LoginSecret login) => client.GetAsync<V1Secret>(login.Name, layout.Namespace, token);
    }

    /// <summary>Lets the member seal a cluster that a standby has replaced, if the operator has not done so yet.
    /// </summary>
    public static void AddPendingSeal(V1Pod pod, KvClusterStatus? status)
    {
        if (status is { Archive.ReplacedBy: not null, Seal: { Step: SealStep.Sealing, Id: { } id } })
            Add(pod, [new V1EnvVar { Name = Seal, Value = id }]);
    }

    /// <summary>Whether the cluster begins empty, or from the backup that a KvRestore has chosen in place of an empty
    /// start. Data from spec.bootstrap or from other volumes may have a root that keeps its password.</summary>
    private static bool BeginsWithOwnRoot(ClusterLayout layout, ObservedCluster observed) => observed.Record switch
    {
        { ClusterId: not 0 } => false,
        { Recovery: { } recovery } => recovery.Source is RecoverySource.Archive or RecoverySource.Snapshot,
        _ => layout.Spec.Bootstrap is null && !observed.Volumes.Any(volume => volume.IsChosenCopy),
    };

    private static void Add(V1Pod pod, V1EnvVar[] variables)
    {
        V1Container node = pod.Spec.Containers[0];
        node.Env = [.. node.Env, .. variables];
    }
}
