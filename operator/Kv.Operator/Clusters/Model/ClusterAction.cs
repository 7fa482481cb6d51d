namespace Kv.Operator.Clusters.Model;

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

    /// <summary>Start as the surviving member of a cluster that has lost its quorum: back up the member's data
    /// directory, then start as the only member (--force-new-cluster).</summary>
    Survive,

    /// <summary>Start as the first and only member of a restored cluster. The volume was either filled by a KvRestore,
    /// or kept from before an earlier recovery.</summary>
    Succeed,
}

/// <summary>One action on a cluster, with its reason. Actions must be idempotent, because the operator can crash before
/// it observes the result. <see cref="RecordIntent"/> returns the record to save before the action runs.</summary>
public abstract record ClusterAction(string Why)
{
    /// <summary>Returns the record to save before the action runs, so that the next pass can finish the action after a
    /// crash. By default the record stays as it is.</summary>
    public virtual ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record;

    /// <summary>Returns the record to save in the KvCluster's status after the action has succeeded. That write can be
    /// lost in a crash, so safety must not depend on it.</summary>
    public virtual ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) => record;

    /// <summary>Whether the action only waits or reports, and so changes neither the cluster nor the decisions that are
    /// saved in its status.</summary>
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

    // The following actions only update the record in the KvCluster's status.

    public sealed record RecordClusterId(ulong ClusterId, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { ClusterId = ClusterId };
    }

    /// <summary>Clears the cluster ID and the members from the KvCluster's status, so that later passes rebuild both
    /// from the volumes that a backup tool has restored.</summary>
    public sealed record ForgetCluster(string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record.WithoutCluster();
    }

    /// <summary>Turns a stopped cluster into a standby by dropping its members from the record. This change is recorded
    /// as a recovery. The members' volumes get that recovery's number, so that a KvRestore can return to them.
    /// </summary>
    /// <param name="Recovery">The sequence number of that recovery.</param>
    public sealed record BecomeStandby(int Recovery, string Why) : ClusterAction(Why)
    {
        /// <summary>Returns the record without the cluster's ID and members. The old ID is kept in SetAside. The change
        /// is also entered as a recovery that has already ended, so that the old members' volumes can be filed under
        /// its number.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.WithoutCluster() with
            {
                SetAside = record.ClusterId,
                LastRecovery = new PastRecovery("spec.standby.setAside", Recovery)
                {
                    // NewRevision is the revision at which the last restored cluster began, and is carried over.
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

    /// <summary>Begins to add a new member, by saving it in the KvCluster's status in the phase Joining. Later passes
    /// create its volume and its pod.</summary>
    /// <param name="Serial">The number at the end of the member's name.</param>
    /// <param name="IsSeed">Whether this is the first member, which bootstraps the cluster.</param>
    public sealed record Join(string Member, int Serial, bool IsSeed, string Why) : ClusterAction(Why)
    {
        /// <summary>The hash of the pod template that the new member tries. If this is null, the member gets the newest
        /// template with which any member has already worked.</summary>
        internal string? RollsTo { get; init; }

        /// <summary>Returns the record with the new member in the phase Joining, and with the member's number used up.
        /// A rolling update in progress is prepared for the change of the membership, so that it does not report that
        /// change as unexpected.</summary>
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

    /// <summary>Adds an existing member back to the KvCluster's status, which may lack the member because the status
    /// was lost.</summary>
    public sealed record RebuildStatus(string Member, int Serial, MemberPhase Phase, string Why) : ClusterAction(Why)
    {
        /// <summary>Returns the record with the missing member in the given phase, and with the member's number used
        /// up, so that no new member gets the same name.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.ExpectingChange()
                .With(new MemberRecord(Member, Serial) { Since = now, Phase = Phase, Reason = Why }) with
            {
                NextSerial = Math.Max(record.NextSerial, Serial + 1),
            };
    }

    public sealed record EnterPhase(string Member, MemberPhase Phase, string Why) : ClusterAction(Why)
    {
        /// <summary>Whether the member enters the phase Ready because its join is complete. This only affects the event
        /// that is published.</summary>
        internal bool IsEndOfJoining { get; init; }

        public ReplacementCause? Cause { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record.Enter(this, now);
    }

    /// <summary>Drops a member from the KvCluster's status.</summary>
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
        /// <summary>The ID of the restored cluster. It is set only if the action saves the ID that the restored
        /// cluster's first member has just reported, and is otherwise 0.</summary>
        internal ulong NewClusterId { get; init; }

        /// <summary>The record of the restored cluster's first member. It is set only in the step that replaces the old
        /// members with this member, and is null in all other steps.</summary>
        internal MemberRecord? Successor { get; init; }

        /// <summary>Returns the record in which the recovery in progress has entered the given step. Some steps change
        /// more. Forcing puts the survivor in the phase Ready. The step that names a Successor replaces the
        /// cluster's ID and all members with those of the restored cluster.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            RecoveryRecord recovery = record.Recovery!;
            ulong id = NewClusterId != 0 ? NewClusterId : recovery.NewClusterId;
            ClusterRecord next = record with { Recovery = recovery with { Step = Step, NewClusterId = id } };
            switch (Step)
            {
                case RecoveryStep.Forcing:
                    // The surviving member becomes a regular voter, regardless of its previous phase.
                    return next.ExpectingChange().Change(
                        recovery.Member,
                        member => member with { Phase = MemberPhase.Ready, Cause = null, Since = now, Reason = Why });

                default:
                    if (Successor is null)
                        return next;
                    return next.ExpectingChange() with { ClusterId = id, Members = [Successor] };
            }
        }
    }

    public sealed record EndRecovery(string Why) : ClusterAction(Why)
    {
        /// <summary>Returns the record in which the recovery in progress has become the last finished recovery. The
        /// entry says whether the cluster's data was replaced, which is so only if the recovery had reached its final
        /// step.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            if (record.Recovery is not { } recovery)
                return record;

            bool isRestored = recovery.Step == RecoveryStep.Ending;

            // NewRevision is the revision at which the restored cluster begins, or 0 if the recovery sets none. If the
            // recovery was aborted or has set none, the higher of its value and the previous recovery's is kept.
            long newRevision = isRestored && recovery.NewRevision > 0
                ? recovery.NewRevision
                : Math.Max(recovery.NewRevision, record.LastRecovery?.NewRevision ?? 0);
            return record with
            {
                Recovery = null,
                LastRecovery = new PastRecovery(recovery.Request, recovery.Number)
                {
                    RestoreUid = recovery.RestoreUid,
                    IsRestored = isRestored,
                    NewRevision = newRevision,
                    StartedAt = recovery.StartedAt,
                    EndedAt = now,
                    Outcome = Why,
                },

                // The recovery stopped the members on purpose. Their downtime is cleared, so that it does not count
                // towards the timeouts after which the operator restarts or replaces a member.
                Members = [.. record.Members.Select(member => member with { SilentSince = null })],
            };
        }
    }

    /// <summary>Records that the pre-upgrade snapshot has been verified.</summary>
    public sealed record AcceptSnapshot(string Name, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) => record with
        {
            UpgradeSnapshot = record.UpgradeSnapshot! with { Step = UpgradeSnapshotStep.Verified },
        };
    }

    /// <summary>Records that the upgrade away from the image <c>From</c> proceeds without a snapshot.</summary>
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
        /// <summary>Whether this action is the last step of a change of certificate issuer. No pod mounts the bridge
        /// Secret of that change any more, so the action also deletes that Secret.</summary>
        public bool DropsBridge { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record with { Tls = record.Tls!.Value.With(Port, State) };
    }

    // The following actions change Kubernetes objects.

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

    /// <summary>Deletes a pending KvSnapshot whose bucket or volume is no longer the one that the KvCluster's spec
    /// names.</summary>
    /// <param name="Version">The resource version that was observed. A KvSnapshot that has changed since is not
    /// deleted.</param>
    public sealed record DropSnapshot(string Name, string Uid, string Version, string Why) : ClusterAction(Why);

    /// <summary>Removes the annotation that asks for a certain leader from the KvCluster. The annotation stays if its
    /// value is no longer <c>Request</c>.</summary>
    public sealed record DropRequest(string Request, string Why) : ClusterAction(Why);

    /// <summary>Takes a volume out of use ("fences" it). The claim is kept, but no longer belongs to a member, and no
    /// member may start from it.</summary>
    /// <param name="Recovery">The number of the recovery that fences the volume. It is 0 if the volume is one of
    /// several copied volumes, and another copy was chosen as the source of the data.</param>
    public sealed record FenceVolume(string Member, string Uid, int Recovery, string Why) : ClusterAction(Why);

    /// <summary>Puts a fenced claim into use, as the volume of a restored cluster's first member.</summary>
    public sealed record UseVolume(string Member, string Uid, ulong ClusterId, string Why) : ClusterAction(Why);

    public sealed record CreateVolume(string Member, string Why) : ClusterAction(Why);

    /// <summary>Annotates a volume with the ID of the cluster whose data it holds.</summary>
    public sealed record MarkVolume(string Member, string Uid, ulong ClusterId, string Why) : ClusterAction(Why);

    public sealed record GrowVolume(string Member, string Uid, long Bytes, string Why) : ClusterAction(Why);

    public sealed record RetainVolume(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Takes over a claim that a deleted KvCluster of the same name left behind, so that the member starts
    /// again with the data on it.</summary>
    public sealed record ResumeVolume(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Starts a temporary pod that mounts a member's claim and reports what data it holds.</summary>
    public sealed record InspectVolume(string Member, string Uid, string Why) : ClusterAction(Why)
    {
        internal AvoidedPlaces? Avoids { get; init; }
    }

    /// <summary>Chooses a claim whose data was copied from another cluster's volume, for example by a backup tool, as
    /// the volume of a new cluster's first member.</summary>
    /// <param name="OriginalId">The ID of the cluster from which the data was copied.</param>
    public sealed record TakeCopy(string Member, string Uid, ulong OriginalId, string Why) : ClusterAction(Why)
    {
        public long Revision { get; init; }

        /// <summary>Whether choosing the copied volume also records spec.bootstrap.fromEtcd as done. The spec may have
        /// been copied along with the volume, and the new cluster must not join the running etcd cluster that the
        /// original KvCluster took over.</summary>
        public bool EndsAdoption { get; init; }

        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            EndsAdoption ? record with { AdoptedAt = record.AdoptedAt ?? now } : record;
    }

    /// <summary>Makes this KvCluster the owner of a pod that a backup tool has restored, and that runs on its member's
    /// own volume.</summary>
    public sealed record AdoptPod(string Member, string Uid, string Why) : ClusterAction(Why);

    public sealed record DeleteVolume(string Member, string Uid, string Version, string Why) : ClusterAction(Why);

    public sealed record CreatePod(string Member, PodStart Start, string InitialCluster, string Why)
        : ClusterAction(Why)
    {
        /// <summary>The nodes and zones in which the pod must not run. Only a new member has such a restriction;
        /// otherwise this is null.</summary>
        public AvoidedPlaces? Avoids { get; init; }
    }

    /// <summary>Labels the pod so that the client Service selects it.</summary>
    public sealed record OpenToClients(string Member, string Uid, string Why) : ClusterAction(Why);

    /// <summary>Deletes a member's pod that is no longer needed or does not work.</summary>
    /// <param name="Version">The resource version that was observed. A pod that has changed since is not
    /// deleted.</param>
    public sealed record DeletePod(string Member, string Uid, string Version, string Why) : ClusterAction(Why)
    {
        /// <summary>The hash of the pod template that the member's next pod should try, which is saved as the member's
        /// <see cref="MemberRecord.RolledTo"/>. If this is null, the saved hash stays as it is.</summary>
        internal string? RollsTo { get; init; }

        /// <summary>The failed rollout to record, if the pod is deleted so that the member returns to the pod template
        /// with which it last worked. It is null for any other deletion.</summary>
        internal FailedRollout? Failure { get; init; }

        /// <summary>Returns the record that decides which settings the member's next pod gets. It notes either that the
        /// new settings have failed, so that the member returns to its old ones, or which settings the member is to
        /// try. For any other deletion it stays as it is.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            if (Failure is not null)
                return record.Failing(Member, Failure);
            if (RollsTo is not null)
                return record.Rolling(Member, RollsTo);
            return record;
        }
    }

    /// <summary>Deletes a member's pod so that a later pass creates it again. A dry run first checks that the API
    /// server would accept the new pod.</summary>
    /// <param name="Version">The resource version that was observed. A pod that has changed since is not
    /// deleted.</param>
    public sealed record RestartPod(string Member, string Uid, string Version, string Why) : ClusterAction(Why)
    {
        /// <summary>The template hash being rolled out; empty if the restart is not part of a rolling update.
        /// </summary>
        public string RollsTo { get; init; } = "";

        /// <summary>Whether the restart is meant to repair an unhealthy member.</summary>
        public bool IsRepair { get; init; }

        /// <summary>The cluster's member list before the restart, as text. A rolling update saves it, in order to
        /// notice an unexpected change of the membership.</summary>
        public string MembersNow { get; init; } = "";

        /// <summary>For a restart in a rolling update, notes in the KvCluster's status which pod template the member
        /// gets, and the member list before the restart. Any other restart changes nothing there.</summary>
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now)
        {
            bool isPartOfRollout = RollsTo.Length > 0;
            if (!isPartOfRollout)
                return record;
            return record.Rolling(Member, RollsTo) with
            {
                MembersBeforeRoll = ClusterRecord.FormatRoll(RollsTo, MembersNow),
            };
        }

        /// <summary>Counts a restart that is meant to repair the member. It is counted only after it has happened,
        /// because the operator replaces a member that has had too many such restarts.</summary>
        public override ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) => IsRepair
            ? record.Change(Member, member => member with { Restarts = member.Restarts + 1, RestartedAt = now })
            : record;
    }

    // The following actions call the cluster's etcd API.

    public sealed record AddLearner(string Member, string Why) : ClusterAction(Why)
    {
        /// <summary>Resets the time from which the learner's deadline for catching up is measured, so that the time it
        /// has waited to be added does not count.</summary>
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

    /// <summary>Updates a member's peer URL in the member list, so that the URL has the scheme (http or https) that the
    /// peers now use.</summary>
    public sealed record UpdatePeerUrl(string Member, ulong Id, string Why) : ClusterAction(Why);

    public sealed record MoveLeader(string From, string To, ulong ToId, string Why) : ClusterAction(Why);

    /// <summary>Compacts the oldest history, as far as that makes room, which may be not at all. Only a successful
    /// attempt is recorded, because a failed one must be repeated.</summary>
    public sealed record Compact(string Why) : ClusterAction(Why)
    {
        /// <summary>A database below this fraction of its quota counts as having free space again.</summary>
        internal const double RoomFraction = 0.9;

        /// <summary>The store's present revision.</summary>
        internal long Revision { get; init; }

        internal long QuotaBytes { get; init; }

        public override ClusterRecord RecordResult(ClusterRecord record, DateTimeOffset now) =>
            record with { CompactedAt = now, CompactedRevision = Revision };
    }

    public sealed record Defragment(string Member, string Why) : ClusterAction(Why)
    {
        public override ClusterRecord RecordIntent(ClusterRecord record, DateTimeOffset now) =>
            record.Change(Member, member => member with { DefragmentedAt = now });
    }

    /// <summary>Lets a promoted standby accept writes, by lifting the seal under which it started.</summary>
    /// <param name="Id">The ID of the seal.</param>
    public sealed record LiftSeal(string Id, string Why) : ClusterAction(Why);

    public sealed record Disarm(ulong MemberId, AlarmKind Kind, string Why) : ClusterAction(Why);
}
