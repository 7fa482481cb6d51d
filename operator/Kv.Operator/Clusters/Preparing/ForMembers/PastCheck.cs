using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Reads the backup folders of a new cluster before its first member starts, with one Job for each folder.
/// The results are only in memory, so a restarted operator reads the folders again.</summary>
public sealed class PastCheck
{
    /// <summary>A result that holds the cluster back is checked again at growing intervals, because a person may have
    /// mended the bucket or deleted the files.</summary>
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(2);

    /// <summary>Maps the name of each Job, which is a hash of its settings, to its last result.</summary>
    private Dictionary<string, Reading> _readings = [];

    /// <summary>The cluster's image, if its tag names no release, and it has failed to read the archive as release
    /// 10.6.0 does.</summary>
    private string? _oldImage;

    /// <param name="source">The backup that spec.bootstrap names; null if there is none, or it is not found.</param>
    /// <returns>The observed state, with what is known about the past if the plan needs that.</returns>
    public async Task<ObservedCluster> AdvanceAsync(
        IKubernetesClient client,
        TimeProvider clock,
        ClusterLayout layout,
        PlanContext context,
        RestoreSource? source,
        CancellationToken token)
    {
        ObservedCluster observed = context.Observed;
        if (context.HasFormed || observed.Record.Recovery is not null || context.Desired.Problem is not null)
            return observed;
        var folders = new PastFolders(layout, source, isCopy: observed.Volumes.Any(volume => volume.IsChosenCopy));
        if (folders.All.Count == 0)
            return observed;

        // No Job runs for a standby, or for a cluster that will resume from its volumes.
        ObservedCluster pending = observed with { Past = new ObservedPast { IsPending = true } };
        if (!PastRules.AwaitsFolders(context, ClusterPlan.Explain(context.Desired, pending).Action))
            return pending;

        var jobs = new FolderJobs(client, clock);
        Dictionary<string, Reading> current = [];
        List<FolderOutcome?> outcomes = [];
        foreach (PastFolder folder in folders.All)
        {
            V1Job job = await folder.BuildJobAsync(client, _oldImage, token);
            Reading reading = _readings.GetValueOrDefault(job.Name()) ?? new Reading(observed.Now);
            if (reading.IsDue(observed.Now))
            {
                FolderOutcome outcome = await jobs.RunAsync(folder.Folder, job, token);
                if (outcome is { Job: { } ended } and ({ Output: not null } or { Failure: not null }))
                    await client.DeleteAsync(ended, "Background", token);
                if (!folder.HasSnapshots && TryNoteOldImage(outcome, layout.Images))
                    outcome = new FolderOutcome();
                reading = reading.After(outcome, observed.Now);
            }

            current[job.Name()] = reading;
            outcomes.Add(reading.Outcome);
        }

        _readings = current;
        bool isLate = current.Values.All(each => observed.Now - each.Since >= context.Desired.Times.MarkWait);
        return observed with { Past = folders.Judge(outcomes, isLate) with { IsAwaited = true } };
    }

    /// <returns>Whether the next Job gets the operator's image instead, so that this failure does not count.</returns>
    private bool TryNoteOldImage(FolderOutcome outcome, ImageRules images)
    {
        string? image = outcome.Job?.Spec.Template.Spec.Containers[0].Image;
        if (!outcome.HasEndedWithoutResult || image == images.Default || Releases.OfImage(image!) is not null)
            return false;
        _oldImage = images.ForJobs;
        return true;
    }

    /// <param name="Since">When the folder was first to be read with these settings.</param>
    private sealed record Reading(DateTimeOffset Since)
    {
        /// <summary>The result of the last Job that has ended, or else the state of the first Job.</summary>
        public FolderOutcome? Outcome { get; private init; }

        private DateTimeOffset? EndedAt { get; init; }

        /// <summary>A missing Secret or claim is noticed without a Job, so it is looked for in each pass.</summary>
        public bool IsDue(DateTimeOffset now) => EndedAt is not { } ended || Outcome!.Job is null ||
            (now - ended).Ticks >= Math.Clamp((ended - Since).Ticks / 4, PauseMin.Ticks, PauseMax.Ticks);

        public Reading After(FolderOutcome outcome, DateTimeOffset now)
        {
            if (outcome is { Output: not null } or { Failure: not null })
                return this with { Outcome = outcome, EndedAt = now };
            return Outcome?.Job is not null && EndedAt is not null ? this : new Reading(Since) { Outcome = outcome };
        }
    }
}
