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

/// <summary>Turns the recover annotation into a KvRestore, and confirms its plan on behalf of the annotation's author.
/// A dry run is a KvRestore that is never confirmed; see <see cref="RestoreReconciler"/>. GitOps tools reapply an
/// annotation for as long as it is in Git, so each confirmed value runs at most once, whatever its outcome. Its use is
/// recorded twice, because either record can be lost: as a hash in the cluster's status, and in the name of the
/// KvRestore.</summary>
internal sealed class RecoverAnnotation(IKubernetesClient client, ISnapshotEvents events)
{
    private const int HandledMax = 64;
    private const string Again = "Remove the annotation. To ask again, add another attempt=NUMBER to it.";

    /// <summary>How long the annotation's confirmation is valid for a cluster that has a quorum. A later restore would
    /// discard writes that the annotation's author did not know of.</summary>
    private static readonly TimeSpan ConsentMax = TimeSpan.FromHours(1);

    /// <returns>Whether anything was written, so that the objects must be read again.</returns>
    public async Task<bool> KeepAsync(
        ClusterLayout layout, PlanContext view, IReadOnlyList<V1KvRestore> restores, CancellationToken token)
    {
        RecoveryRequest? request = layout.RecoveryRequest;
        if (restores.FirstOrDefault(each => RestoreReader.RequestOf(each) is { IsDryRun: true } tried &&
            tried.Text != request?.Text && each.DeletionTimestamp() is null) is { } obsolete)
        {
            await client.DeleteAsync(obsolete, "Background", token);
            return true;
        }

        V1KvRestore? restore = restores.FirstOrDefault(each => request is not null &&
            each.Name() == NameOf(layout, request) && RestoreReader.RequestOf(each)?.Text == request.Text);
        KvRecoverRequestStatus? before = layout.Cluster.Status.RecoverRequest;
        var status = new KvRecoverRequestStatus { Value = request?.Text, Handled = before?.Handled };
        if (request is not null && !(RestoreReader.WasHandled(request, layout) || restore is not null))
        {
            status.Problem = request.ProblemFor(layout.Uid, layout.Cluster.Status.ClusterId) ??
                await TryCreateAsync(layout, request, token);
            if (status.Problem is null)
                return true;
        }

        if (request is { IsDryRun: false, Confirmation.Length: > 0 })
            Record(layout, request, restore, status);
        if (await SaveAsync(layout, status, DryRunOf(layout, request, restore), token))
            return true;
        return restores.FirstOrDefault(each => each.Uid() == status.RestoreUid) is { } asked &&
            await TryConfirmAsync(layout, view, asked, token);
    }

    private static string NameOf(ClusterLayout layout, RecoveryRequest request) => $"{layout.Name}-{request.Hash}";

    /// <summary>Marks a confirmed value as handled, even if it was refused. Otherwise it would start a restore
    /// unexpectedly once the cause of the refusal is gone.</summary>
    private static void Record(
        ClusterLayout layout, RecoveryRequest request, V1KvRestore? restore, KvRecoverRequestStatus status)
    {
        KvRecoverRequestStatus? before = layout.Cluster.Status.RecoverRequest;
        bool wasHandled = RestoreReader.WasHandled(request, layout);
        if (status.Handled?.Contains(request.Hash) != true)
            status.Handled = [.. (status.Handled ?? []).TakeLast(HandledMax - 1), request.Hash];
        if (status.Problem is { } problem)
        {
            status.Problem = $"{problem} This value does not work again.";
            return;
        }

        status.RestoreUid = wasHandled ? before?.RestoreUid : restore!.Uid();
        bool isUnderWay = restore is null
            ? layout.Cluster.Status.Recovery?.Request == request.Text
            : !RestoreReader.IsOver(restore);
        if (restore is { Status.Phase: RestorePhase.Refused or RestorePhase.Failed or RestorePhase.Expired })
            status.Problem = $"{restore.Status.Message} {Again}";
        else if (before?.Value == request.Text && before.Problem is not null)
            (status.Problem, status.Ignored) = (before.Problem, before.Ignored);
        else if (!isUnderWay)
            (status.Problem, status.Ignored) = ($"The recover annotation was handled before. {Again}", true);
    }

    // A recovery that an earlier operator began needs the timeline of its dry run.
    private static KvDryRunStatus? DryRunOf(ClusterLayout layout, RecoveryRequest? request, V1KvRestore? restore)
    {
        KvClusterStatus cluster = layout.Cluster.Status;
        if (request?.From.Archive is null || restore is null)
            return cluster.Recovery is null ? null : cluster.Archive?.DryRun;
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
            Message = plan.Summary + (request.IsDryRun ? $" To carry it out, add confirm={cluster.ClusterId}." : ""),
        };
    }

    /// <returns>Why the API server rejected it; null if it exists now.</returns>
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

    private async Task<bool> TryConfirmAsync(
        ClusterLayout layout, PlanContext view, V1KvRestore restore, CancellationToken token)
    {
        if (restore is not { Spec.Confirm: null, Status: { Phase: RestorePhase.AwaitingConfirmation } status } ||
            !RestoreReader.IsAsked(restore, layout) ||
            RestoreReader.RequestOf(restore) is not { IsDryRun: false } request ||
            request.ProblemFor(layout.Uid, status.Basis!.ClusterId) is not null ||
            (status.Basis.QuorumLostSince is null && view.Now.UtcDateTime - status.StartedAt > ConsentMax))
        {
            return false;
        }

        V1KvRestore confirmed = KubernetesJson.Clone(restore);
        confirmed.Spec.Confirm = status.Plan!.Id;
        await client.PatchAsync(restore, confirmed, token);
        return true;
    }

    private async Task<bool> SaveAsync(
        ClusterLayout layout, KvRecoverRequestStatus status, KvDryRunStatus? dryRun, CancellationToken token)
    {
        void Change(V1KvCluster changed)
        {
            changed.Status.RecoverRequest = status is { Value: null, Handled: null } ? null : status;
            changed.Status.Archive?.DryRun = dryRun;
        }

        if (await StatusWriter.SaveAsync(client, layout.Cluster, Change, token) == layout.Cluster)
            return false;
        if (dryRun is ({ Failed: true } or { Timeline: not null }) and { Message: { } result } &&
            result != layout.Cluster.Status.Archive?.DryRun?.Message)
        {
            events.Publish(layout.Cluster, dryRun.Failed == true, "RestoreDryRun", result);
        }

        return true;
    }
}
