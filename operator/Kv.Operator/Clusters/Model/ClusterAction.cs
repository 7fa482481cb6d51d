namespace Kv.Operator.Clusters.Model;

/// <summary>Why the operator is blocked until a user intervenes or conditions change. Each value is a condition reason
/// and is documented in docs/troubleshooting.md.</summary>
public enum BlockReason
{
    InvalidSpec,
    ForeignObject,
    CertManagerMissing,
    NotAllowed,
    AccessDenied,
    UnexpectedMembers,
    DataLost,
    QuorumLost,
    QuorumAtRisk,
    RolloutStalled,
    StoreFull,
    Corrupt,
    RestoreFailed,
    RecoveryRefused,
    RecoveryFailed,
    UnsupportedVersion,
    UnexpectedVersion,
    MembersChanged,
    UpgradeSnapshotFailed,
    EtcdUnreachable,
    EtcdUntrusted,
    EtcdUnsupported,
    EtcdIsAnother,
    EtcdMismatch,
    ResumeUncertain,
    TlsChangeRefused,
    HibernationBlocked,
    Sealed,
    Replaced,
}

/// <summary>How a member's process starts.</summary>
public enum PodStart
{
    /// <summary>Bootstrap a one-member cluster. Used only for the first member, and never once the cluster ID is known.
    /// </summary>
    FormCluster,

    /// <summary>Join the cluster after being added as a learner.</summary>
    JoinCluster,

    /// <summary>Start from existing data. No initial peers are passed, so a member with an emptied volume exits instead
    /// of voting without its Raft state.</summary>
    Resume,

    /// <summary>Back up the data, then start as the only member (--force-new-cluster).</summary>
    Survive,

    /// <summary>Start as the only member of a restored cluster, from a prepared or an old volume.</summary>
    Succeed,
}

/// <summary>One action on a cluster, with its reason. Actions must be idempotent, because the operator can crash before
/// it observes the result. <see cref="RecordIntent"/> returns the record to save before the action runs.</summary>
public abstract record ClusterAction(string Why)
{
    public virtual ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record;

    /// <summary>Returns the record to save after the action. This write can be lost, so safety must not depend on it.
    /// </summary>
    public virtual ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) => record;

    /// <summary>Whether the action changes neither the cluster nor its record.</summary>
    public virtual bool IsPassive => false;

    public sealed record Nothing(string Why) : ClusterAction(Why)
    {
        public override bool IsPassive => true;
    }

    public sealed record Wait(string Why, TimeSpan Recheck) : ClusterAction(Why)
    {
        public override bool IsPassive => true;
    }

    public sealed record Blocked(BlockReason BlockReason, string Why) : ClusterAction(Why)
    {
        public override bool IsPassive => true;
    }

    /// <summary>Adds the finalizer, so that deleting the cluster waits for the operator's cleanup.</summary>
    public sealed record AddFinalizer(string Why) : ClusterAction(Why);

    public sealed record RemoveFinalizer(string Why) : ClusterAction(Why);

    // Actions that only update the record.

    public sealed record RecordClusterId(ulong ClusterId, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { ClusterId = ClusterId };
    }

    /// <summary>Clears the record, so that it is rebuilt from restored volumes.</summary>
    public sealed record ForgetCluster(string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record.WithoutCluster();
    }

    /// <summary>Gives up the stopped members of a former source. That counts as a recovery, whose number their volumes
    /// get, so a KvRestore can return to them.</summary>
    public sealed record BecomeStandby(int Recovery, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.WithoutCluster() with
            {
                SetAside = record.ClusterId,
                LastRecovery = new PastRecovery("spec.standby.setAside", Recovery)
                {
                    NewRevision = record.LastRecovery?.NewRevision ?? 0,
                    StartedAt = now,
                    EndedAt = now,
                    Outcome = Why,
                },
            };
    }

    public sealed record EndAdoption(string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { AdoptedAt = now };
    }

    public sealed record Join(string Member, int Serial, bool IsSeed, string Why) : ClusterAction(Why)
    {
        /// <summary>The template that the member tries; null for the newest that has served.</summary>
        internal string? RollsTo { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            ClusterRecord joined = record.ExpectingChange()
                .With(new MemberRecord(Member, Serial) { Since = now, IsSeed = IsSeed, Reason = Why }) with
            {
                NextSerial = Math.Max(record.NextSerial, Serial + 1),
            };
            return RollsTo is null ? joined : joined.Rolling(Member, RollsTo);
        }
    }

    /// <summary>Restores a member that is missing from the record.</summary>
    public sealed record RebuildStatus(string Member, int Serial, MemberPhase Phase, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.ExpectingChange()
                .With(new MemberRecord(Member, Serial) { Since = now, Phase = Phase, Reason = Why }) with
            {
                NextSerial = Math.Max(record.NextSerial, Serial + 1),
            };
    }

    public sealed record EnterPhase(string Member, MemberPhase Phase, string Why) : ClusterAction(Why)
    {
        internal bool IsEndOfJoining { get; init; }

        public ReplacementCause? Cause { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record.Enter(this, now);
    }

    public sealed record Forget(string Member, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record.Without(Member);
    }

    public sealed record BeginRecovery(RecoveryRecord Recovery, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { Recovery = Recovery };
    }

    public sealed record AdvanceRecovery(RecoveryStep Step, string Why) : ClusterAction(Why)
    {
        /// <summary>The ID of the restored cluster, in the step that learns it.</summary>
        internal ulong NewClusterId { get; init; }

        /// <summary>The record of the restored cluster's first member, in the step that gives up the old ones.
        /// </summary>
        internal MemberRecord? Successor { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            RecoveryRecord recovery = record.Recovery!;
            ulong id = NewClusterId != 0 ? NewClusterId : recovery.NewClusterId;
            ClusterRecord next = record with { Recovery = recovery with { Step = Step, NewClusterId = id } };
            return Step switch
            {
                // The survivor becomes a regular voter, regardless of its previous phase.
                RecoveryStep.Forcing => next.ExpectingChange().Change(
                    recovery.Member,
                    member => member with { Phase = MemberPhase.Ready, Cause = null, Since = now, Reason = Why }),

                // Without a prepared volume, the ID is cleared so that a new cluster can form.
                RecoveryStep.Seeding when recovery.Member.Length == 0 => next with { ClusterId = 0 },
                _ => Successor is { } first ? next.ExpectingChange() with { ClusterId = id, Members = [first] } : next,
            };
        }
    }

    public sealed record EndRecovery(string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.Recovery is not { } recovery ? record : record with
            {
                Recovery = null,
                LastRecovery = new PastRecovery(recovery.Request, recovery.Number)
                {
                    RestoreUid = recovery.RestoreUid,
                    IsRestored = recovery.Step == RecoveryStep.Ending,
                    NewRevision = recovery is { Step: RecoveryStep.Ending, NewRevision: > 0 }
                        ? recovery.NewRevision
                        : Math.Max(recovery.NewRevision, record.LastRecovery?.NewRevision ?? 0),
                    StartedAt = recovery.StartedAt,
                    EndedAt = now,
                    Outcome = Why,
                },

                // The members were stopped on purpose, which must not count towards their repair.
                Members = [.. record.Members.Select(member => member with { SilentSince = null })],
            };
    }

    /// <summary>Records that the pre-upgrade snapshot has been verified.</summary>
    public sealed record AcceptSnapshot(string Name, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record with
        {
            UpgradeSnapshot = record.UpgradeSnapshot! with { Step = UpgradeSnapshotStep.Verified },
        };
    }

    /// <summary>Records that the upgrade from this image proceeds without a snapshot.</summary>
    public sealed record SkipSnapshot(string From, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record with
        {
            UpgradeSnapshot = new UpgradeSnapshot(From, "", 0, now) { Step = UpgradeSnapshotStep.Skipped },
        };
    }

    public sealed record AdvanceHibernation(HibernationStep Step, string Snapshot, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { Hibernation = new HibernationRecord(Step, now, Snapshot) };
    }

    public sealed record SwitchTls(TlsPort Port, TlsState State, string Why) : ClusterAction(Why)
    {
        /// <summary>Whether a change of issuer ends, so that no pod mounts its Secret any more.</summary>
        public bool DropsBridge { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { Tls = record.Tls!.Value.With(Port, State) };
    }

    // Actions on Kubernetes objects.

    /// <summary>Requests the snapshot that precedes hibernation.</summary>
    public sealed record TakeLastSnapshot(string Name, DateTimeOffset At, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { Hibernation = new HibernationRecord(HibernationStep.TakingSnapshot, At, Name) };
    }

    /// <summary>Requests the pre-upgrade snapshot.</summary>
    public sealed record TakeSnapshot(string Name, int Attempt, DateTimeOffset At, string From, string Why)
        : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { UpgradeSnapshot = new UpgradeSnapshot(From, Name, Attempt, At) };
    }

    /// <summary>Deletes a pending KvSnapshot whose destination no longer matches the spec.</summary>
    public sealed record DropSnapshot(string Name, string Uid, string Version, string Why) : ClusterAction(Why);

    /// <summary>Removes an annotation of the cluster, unless its value has changed.</summary>
    public sealed record DropRequest(string Request, string Why) : ClusterAction(Why)
    {
        public string Annotation { get; init; } = Api.Names.Recover;
    }

    /// <summary>Fences a volume: it is retained but no longer belongs to a member.</summary>
    /// <param name="Recovery">The number of the recovery; 0 for a copied volume that was not chosen.</param>
    public sealed record FenceVolume(string Member, string Uid, int Recovery, string Why) : ClusterAction(Why);

    /// <summary>Makes a fenced claim the volume of a restored cluster's first member.</summary>
    public sealed record UseVolume(string Member, string Uid, ulong ClusterId, string Why) : ClusterAction(Why);

    public sealed record CreateVolume(string Member, string Why) : ClusterAction(Why);

    /// <summary>Annotates a volume with the ID of the cluster whose data it holds.</summary>
    public sealed record MarkVolume(string Member, string Uid, ulong ClusterId, string Why) : ClusterAction(Why);

    public sealed record GrowVolume(string Member, string Uid, long Bytes, string Why) : ClusterAction(Why);

    public sealed record RetainVolume(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Takes over a claim that a deleted KvCluster of the same name left behind.</summary>
    public sealed record ResumeVolume(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Starts a pod that reports what a volume holds.</summary>
    public sealed record InspectVolume(string Member, string Uid, string Why) : ClusterAction(Why)
    {
        internal AvoidedPlaces? Avoids { get; init; }
    }

    /// <summary>Makes a copied claim the volume of a new cluster's first member.</summary>
    public sealed record TakeCopy(string Member, string Uid, ulong OriginalId, string Why) : ClusterAction(Why)
    {
        public long Revision { get; init; }

        /// <summary>A copy must not join the etcd cluster that its original has adopted.</summary>
        public bool EndsAdoption { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            EndsAdoption ? record with { AdoptedAt = record.AdoptedAt ?? now } : record;
    }

    /// <summary>Takes over a restored pod that runs on its member's own volume.</summary>
    public sealed record AdoptPod(string Member, string Uid, string Why) : ClusterAction(Why);

    public sealed record DeleteVolume(string Member, string Uid, string Version, string Why) : ClusterAction(Why);

    public sealed record CreatePod(string Member, PodStart Start, string InitialCluster, string Why)
        : ClusterAction(Why)
    {
        /// <summary>Where the pod must not run; null unless the member is new.</summary>
        public AvoidedPlaces? Avoids { get; init; }
    }

    /// <summary>Labels the pod so that the client Service selects it.</summary>
    public sealed record OpenToClients(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Deletes a pod that is no longer needed or is not serving.</summary>
    public sealed record DeletePod(string Member, string Uid, string Version, string Why) : ClusterAction(Why)
    {
        /// <summary>The member's next <see cref="MemberRecord.RolledTo"/>; null to leave it.</summary>
        internal string? RollsTo { get; init; }

        /// <summary>Set if the member goes back to the template with which it last served.</summary>
        internal FailedRollout? Failure { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            Failure is not null ? record.Failing(Member, Failure)
            : RollsTo is not null ? record.Rolling(Member, RollsTo)
            : record;
    }

    /// <summary>Deletes a pod so that it is recreated. A dry run first checks that the API server would accept the new
    /// pod.</summary>
    public sealed record RestartPod(string Member, string Uid, string Version, string Why) : ClusterAction(Why)
    {
        /// <summary>The template hash being rolled out; empty if the restart is not part of a rolling update.
        /// </summary>
        public string RollsTo { get; init; } = "";

        /// <summary>Whether the restart is meant to repair an unhealthy member.</summary>
        public bool IsRepair { get; init; }

        /// <summary>The membership before the restart.</summary>
        public string MembersNow { get; init; } = "";

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => RollsTo.Length == 0
            ? record
            : record.Rolling(Member, RollsTo) with
            {
                MembersBeforeRoll = ClusterRecord.FormatRoll(RollsTo, MembersNow),
            };

        /// <summary>Counts the restart only after it has happened, because too many restarts get a member replaced.
        /// </summary>
        public override ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) => IsRepair
            ? record.Change(Member, member => member with { Restarts = member.Restarts + 1, RestartedAt = now })
            : record;
    }

    // Actions that call the cluster's etcd API.

    public sealed record AddLearner(string Member, string Why) : ClusterAction(Why)
    {
        /// <summary>The learner's catch-up deadline starts now, regardless of how long it waited to be added.
        /// </summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.ExpectingChange().Change(Member, member => member with { Since = now });
    }

    public sealed record Promote(string Member, ulong Id, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.ExpectingChange();
    }

    public sealed record Remove(string Member, ulong Id, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.ExpectingChange();
    }

    /// <summary>Gives a member the peer URL with the scheme that is now in use.</summary>
    public sealed record UpdatePeerUrl(string Member, ulong Id, string Why) : ClusterAction(Why);

    public sealed record MoveLeader(string From, string To, ulong ToId, string Why) : ClusterAction(Why);

    /// <summary>Compacts the history up to the current revision. Only a successful compaction is recorded, because a
    /// failed one frees no space.</summary>
    public sealed record Compact(string Why) : ClusterAction(Why)
    {
        internal long Revision { get; init; }

        public override ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) =>
            record with { CompactedAt = now, CompactedRevision = Revision };
    }

    public sealed record Defragment(string Member, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.Change(Member, member => member with { DefragmentedAt = now });
    }

    /// <summary>Lifts the seal under which a promoted standby has started.</summary>
    public sealed record LiftSeal(string Id, string Why) : ClusterAction(Why);

    public sealed record Disarm(ulong MemberId, AlarmKind Kind, string Why) : ClusterAction(Why);
}
