using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.ApiCalls;

namespace Kv.Operator.Backups.Restores;

/// <summary>Turns a KvCluster's recover annotation into a KvRestore, and confirms that KvRestore's plan on behalf of
/// the annotation's author. A dry run is a KvRestore that is never confirmed; see <see cref="RestoreReconciler"/>.
/// GitOps tools reapply an annotation for as long as it is in Git, so each confirmed value runs at most once, whatever
/// its outcome. The use of a value is recorded twice, because either record can be lost: as a hash in the cluster's
/// status, and in the name of the KvRestore.</summary>
internal sealed class RecoverAnnotation(IKubernetesClient client, ISnapshotEvents events)
{
    private const int HandledMax = 64;
    private const string HowToAskAgain = "Remove the annotation. To ask again, add another attempt=NUMBER to it.";

    /// <summary>How long the confirmation in a KvCluster's recover annotation is valid if the cluster has a quorum, and
    /// so keeps taking writes. A later restore would discard writes that the annotation's author did not know
    /// of.</summary>
    private static readonly TimeSpan ConsentMax = TimeSpan.FromHours(1);

    /// <summary>Takes the next step for the cluster's recover annotation. The step deletes an obsolete dry run, creates
    /// the KvRestore, records the request in the cluster's status, or confirms the KvRestore's plan.</summary>
    /// <param name="view">The cluster as its latest reconcile pass has seen it.</param>
    /// <param name="restores">The cluster's KvRestores.</param>
    /// <returns>True if anything was written, so that the caller must read the objects again.</returns>
    public async Task<bool> KeepAsync(
        ClusterLayout layout, PlanContext view, IReadOnlyList<V1KvRestore> restores, CancellationToken token)
    {
        RecoveryRequest? request = layout.RecoveryRequest;
        V1KvRestore? obsolete = restores.FirstOrDefault(each => IsObsoleteDryRun(each, request));
        if (obsolete is not null)
        {
            await client.DeleteAsync(obsolete, "Background", token);
            return true;
        }

        V1KvRestore? restore =
            request is null ? null : restores.FirstOrDefault(each => IsCreatedFor(each, layout, request));
        KvRecoverRequestStatus? before = layout.Cluster.Status.RecoverRequest;

        // Handled lists the hashes of the annotation's values that were already used, so that no value runs twice.
        var status = new KvRecoverRequestStatus { Value = request?.Text, Handled = before?.Handled };
        if (request is not null && !RestoreReader.WasHandled(request, layout) && restore is null)
        {
            status.Problem = request.ProblemFor(layout.Uid, layout.Cluster.Status.ClusterId);
            status.Problem ??= await TryCreateAsync(layout, request, token);
            if (status.Problem is null)
                return true;
        }

        if (request is { IsDryRun: false, Confirmation.Length: > 0 })
            RecordHandled(layout, request, restore, status);
        if (await SaveAsync(layout, status, DryRunOf(layout, request, restore), token))
            return true;
        V1KvRestore? requested = restores.FirstOrDefault(each => each.Uid() == status.RestoreUid);
        if (requested is null)
            return false;
        return await TryConfirmAsync(layout, view, requested, token);
    }

    /// <summary>Whether a KvRestore is the dry run of a recover annotation that has since been changed or removed, and
    /// is not being deleted yet.</summary>
    private static bool IsObsoleteDryRun(V1KvRestore restore, RecoveryRequest? current) =>
        RestoreReader.RequestOf(restore) is { IsDryRun: true } dryRun &&
        dryRun.Text != current?.Text &&
        restore.DeletionTimestamp() is null;

    private static bool IsCreatedFor(V1KvRestore restore, ClusterLayout layout, RecoveryRequest request) =>
        restore.Name() == NameOf(layout, request) && RestoreReader.RequestOf(restore)?.Text == request.Text;

    private static string NameOf(ClusterLayout layout, RecoveryRequest request) => $"{layout.Name}-{request.Hash}";

    /// <summary>Records in the status that a confirmed value of the recover annotation has been handled, and any
    /// problem that it had. A refused value counts as handled too, because it would otherwise start a restore
    /// unexpectedly once the cause of the refusal is gone.</summary>
    /// <param name="restore">The KvRestore that was created for this value; null if there is none.</param>
    private static void RecordHandled(
        ClusterLayout layout, RecoveryRequest request, V1KvRestore? restore, KvRecoverRequestStatus status)
    {
        KvRecoverRequestStatus? before = layout.Cluster.Status.RecoverRequest;
        bool wasHandled = RestoreReader.WasHandled(request, layout);
        if (status.Handled?.Contains(request.Hash) != true)
            status.Handled = [.. (status.Handled ?? []).TakeLast(HandledMax - 1), request.Hash];
        if (status.Problem is { } problem)
        {
            status.Problem = $"{problem} The operator will not act on this value of the annotation again.";
            return;
        }

        status.RestoreUid = wasHandled ? before?.RestoreUid : restore!.Uid();
        bool isUnderWay = restore is null
            ? layout.Cluster.Status.Recovery?.Request == request.Text
            : !RestoreReader.IsOver(restore);
        if (restore is { Status.Phase: RestorePhase.Refused or RestorePhase.Failed or RestorePhase.Expired })
        {
            status.Problem = $"{restore.Status.Message} {HowToAskAgain}";
            return;
        }

        if (before?.Value == request.Text && before.Problem is not null)
            (status.Problem, status.Ignored) = (before.Problem, before.Ignored);
        else if (!isUnderWay)
            (status.Problem, status.Ignored) = ($"The recover annotation was handled before. {HowToAskAgain}", true);
    }

    /// <summary>Builds status.archive.dryRun, which reports the dry run of a recover annotation that restores from the
    /// cluster's archive. Without such an annotation and its KvRestore the result is null, except that the stored value
    /// is kept during a recovery. A recovery that an earlier release of the operator began reads from that value which
    /// timeline to restore.</summary>
    private static KvDryRunStatus? DryRunOf(ClusterLayout layout, RecoveryRequest? request, V1KvRestore? restore)
    {
        KvClusterStatus cluster = layout.Cluster.Status;
        KvDryRunStatus? keptDuringRecovery = cluster.Recovery is null ? null : cluster.Archive?.DryRun;
        if (request?.From.Archive is null || restore is null)
            return keptDuringRecovery;
        if (restore.Status.Plan is not { } plan)
        {
            bool hasFailed = RestoreReader.IsOver(restore);
            return new KvDryRunStatus
            {
                Request = request.Text,
                Failed = hasFailed ? true : null,
                Message = hasFailed
                    ? $"The dry run of the restore failed: {restore.Status.Message}"
                    : "The dry run has not ended yet.",
            };
        }

        return new KvDryRunStatus
        {
            Request = request.Text,
            Timeline = plan.Timeline,
            Revision = plan.Revision,
            Message = PlanSummary.Flatten(plan.Summary) +
                (request.IsDryRun ? $" To carry it out, add confirm={cluster.ClusterId}." : ""),
        };
    }

    /// <summary>Creates the KvRestore that carries out the request in a KvCluster's recover annotation.</summary>
    /// <returns>Why the API server rejected the KvRestore; null if it was created.</returns>
    private async Task<string?> TryCreateAsync(ClusterLayout layout, RecoveryRequest request, CancellationToken token)
    {
        var restore = new V1KvRestore
        {
            Metadata = new V1ObjectMeta { Name = NameOf(layout, request), NamespaceProperty = layout.Namespace },
            Spec = new KvRestoreSpec { Cluster = layout.Name, From = request.From },
        };
        restore.SetLabel(Names.ManagedBy, Names.FieldManager);
        restore.SetAnnotation(Names.ClusterUid, layout.Uid);
        restore.SetAnnotation(Names.Recover, request.Text);
        try
        {
            await client.CreateAsync(restore, OwnWrites.Real, token);
            return null;
        }
        catch (KubernetesException exception)
            when (exception.IsRefusal || exception.IsNotFound || exception.IsAlreadyExists)
        {
            return $"The API server rejected the KvRestore for the recover annotation: {exception.Status.Message}. " +
                "The operator needs the CRDs and the roles of its release.";
        }
    }

    /// <summary>Confirms the plan of a KvRestore on behalf of the person who has asked for that restore with the
    /// KvCluster's recover annotation. It sets spec.confirm only if the annotation still asks for the restore, is no
    /// dry run, and its confirmation is still valid.</summary>
    /// <param name="view">The cluster as its latest reconcile pass has seen it.</param>
    /// <returns>True if the KvRestore was confirmed by this call.</returns>
    private async Task<bool> TryConfirmAsync(
        ClusterLayout layout, PlanContext view, V1KvRestore restore, CancellationToken token)
    {
        if (restore is not { Spec.Confirm: null, Status: { Phase: RestorePhase.AwaitingConfirmation } status })
            return false;
        if (!RestoreReader.IsAsked(restore, layout))
            return false;
        if (RestoreReader.RequestOf(restore) is not { IsDryRun: false } request)
            return false;

        KvRestoreBasis basis = status.Basis!;
        if (request.ProblemFor(layout.Uid, basis.ClusterId) is not null)
            return false;
        bool hadQuorum = basis.QuorumLostSince is null;
        if (hadQuorum && view.Now.UtcDateTime - status.StartedAt > ConsentMax)
            return false;

        V1KvRestore confirmed = KubernetesJson.Clone(restore);
        confirmed.Spec.Confirm = status.Plan!.Id;
        await client.PatchAsync(restore, confirmed, token);
        return true;
    }

    /// <summary>Saves the state of the recover annotation in the cluster's status, and publishes a dry run's new result
    /// as an event.</summary>
    /// <returns>False if the status was already up to date.</returns>
    private async Task<bool> SaveAsync(
        ClusterLayout layout, KvRecoverRequestStatus status, KvDryRunStatus? dryRun, CancellationToken token)
    {
        void Change(V1KvCluster changed)
        {
            changed.Status.RecoverRequest = status is { Value: null, Handled: null } ? null : status;
            changed.Status.Archive?.DryRun = dryRun;
        }

        V1KvCluster saved = await StatusWriter.SaveAsync(client, layout.Cluster, Change, token);
        if (saved == layout.Cluster)
            return false;
        if (dryRun is not { Message: { } result })
            return true;
        bool hasEnded = dryRun.Failed == true || dryRun.Timeline is not null;
        if (hasEnded && result != layout.Cluster.Status.Archive?.DryRun?.Message)
            events.Publish(layout.Cluster, dryRun.Failed == true, "RestoreDryRun", result);

        return true;
    }
}
