using System.Globalization;
using System.Reflection;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

/// <summary>Table-driven tests of the planning rules: each case describes a cluster and the expected action. By
/// default, members are healthy voters of a formed cluster. Times are in seconds ago.</summary>
[Quick]
public sealed class PlanTranscripts
{
    private static readonly Kvoperator.ComparedHashes Disagreement = Kvoperator.ComparedHashes.Parser.ParseJson(
        """
        {
          "revision": 9,
          "members": [{ "memberId": 100, "hash": 111 }, { "memberId": 101, "hash": 222 }, { "memberId": 102 }]
        }
        """);

    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch + TimeSpan.FromDays(1);
    private static readonly string[] Hidden =
        ["Why", "IsPassive", "Uid", "Version", "Recheck", "IsSeed", "MembersNow", "At"];

    private readonly List<ObservedPod> _pods = [];
    private readonly List<ObservedVolume> _volumes = [];
    private readonly List<MemberEntry> _entries = [];
    private readonly List<ObservedMemberStatus> _answers = [];
    private DesiredCluster _desired = new() { Name = "demo", Namespace = "default", Template = "new" };
    private ObservedCluster _observed = new() { Now = Now, Record = new ClusterRecord() };
    private bool _isListKnown = true;
    private ulong _leader;

    public static TheoryData<string> Files => [.. Transcript.FilesIn("transcripts")];

    [Theory]
    [MemberData(nameof(Files))]
    public void Plans_match_the_transcript(string path) => Transcript.Check(path, Answer);

    private string Answer(Command command)
    {
        switch (command.Verb)
        {
            case "cluster":
                Begin(command);
                return "";
            case "member":
                AddMember(command);
                return "";
            case "alarm":
                ulong id = command.Has("id") ? command.Number("id") : IdOf(command.Words[1]);
                _observed =
                    _observed with { Alarms = [.. _observed.Alarms, new ObservedAlarm(id, KindOf(command.Words[0]))] };
                return "";
            case "refuse":
                Refuse(command);
                return "";
            case "plan":
                return Plan();
            default:
                throw new InvalidDataException($"No command '{command.Verb}'.");
        }
    }

    private void Begin(Command command)
    {
        Clear();
        _isListKnown = !command.Has("unlisted");
        _desired = new DesiredCluster
        {
            Name = "demo",
            Namespace = "default",
            Template = "new",
            Replicas = (int)command.Number("replicas", 3),
            IsPaused = command.Has("paused"),
            IsDeleting = command.Has("deleting"),
            VolumeBytes = (long)command.Number("volume", 10),
            QuotaBytes = 1000,
            WhenScaled = command.Has("keep-scaled") ? VolumeRetentionPolicy.Retain : VolumeRetentionPolicy.Delete,
            WhenDeleted = command.Has("drop-deleted") ? VolumeRetentionPolicy.Delete : VolumeRetentionPolicy.Retain,
            DefragmentFromBytes = (long)command.Number("defragment", 0),
            Version = VersionSteps.Parse(command.Text("version", "")),
            VersionRefusal = command.Has("refused") ? command.Text("refused") : null,
            Upgrade = command.Has("upgrade")
                ? new DesiredUpgrade("node:1", command.Text("upgrade"))
                {
                    TakesSnapshot = !command.Has("bare"),
                    HasDestination = !command.Has("placeless"),
                }
                : null,
            Adopts = command.Has("adopts"),
            IsAdoptionFinal = command.Has("final"),
            Problem = command.Has("problem") ? command.Text("problem") : null,
        };
        _observed = new ObservedCluster
        {
            Now = Now,
            HasFinalizer = !command.Has("new"),
            Restores = TranscriptRecoveries.RestoresOf(command, Now),
            CanVolumesGrow = !command.Has("rigid"),
            ResizeRefusal = command.Has("resize-refused") ? "(why)" : null,
            Source = command.Has("source") ? SourceOf(command.Text("source")) : null,
            LeaderMoveFailures = (int)command.Number("failed-moves", 0),
            UpgradeSnapshot = command.Has("snapshot") ? SnapshotFoundAs(command.Text("snapshot"), command) : null,
            IsSnapshotRunning = command.Has("snapshot-taken"),
            SnapshotProblem = command.Has("snapshot-problem") ? command.Text("snapshot-problem") : null,
            Record = new ClusterRecord
            {
                ClusterId = command.Has("unformed") || command.Has("new") ? 0UL : 7UL,
                NextSerial = (int)command.Number("next", 0),
                AdoptedAt = Ago(command, "adopted"),
                MembersBeforeRoll = command.Text("before-roll", "").Replace(',', ' '),
                UpgradeSnapshot = command.Has("attempt")
                    ? new UpgradeSnapshot(
                        command.Text("from", "node:1"), "demo-before", (int)command.Number("attempt"), Now)
                    {
                        Step = Enum.Parse<UpgradeSnapshotStep>(command.Text("took", "Taking"), ignoreCase: true),
                    }
                    : null,
                CompactedAt = Ago(command, "compacted"),
                CompactedRevision = (long)command.Number("compacted-to", 0),
                QuorumLostSince = Ago(command, "quorum-lost"),
                Recovery = TranscriptRecoveries.RecordOf(command),
            },
        };
    }

    private void Clear()
    {
        _pods.Clear();
        _volumes.Clear();
        _entries.Clear();
        _answers.Clear();
        _leader = 0;
    }

    private void AddMember(Command command)
    {
        string name = command.Words[0];
        int serial = _desired.SerialOf(name);
        if (command.Has("leader"))
            _leader = IdOf(name);
        if (serial >= 0 && !command.Has("unrecorded"))
            Record(command, name, serial);
        if (!command.Has("absent"))
        {
            _entries.Add(new MemberEntry(IdOf(name), name, $"http://{name}:2380")
            {
                IsLearner = command.Has("learner"),
                HasStarted = !command.Has("never-started"),
                PublishedName = name,
            });
        }

        AddVolume(command, name);
        AddPod(command, name);
        string pod = command.Text("pod", "up");
        bool runs = pod == "up" || command.Has("answers");
        if (runs && !command.Has("silent"))
            AddAnswer(command, name);
    }

    private void Record(Command command, string name, int serial)
    {
        ClusterRecord record = _observed.Record.With(new MemberRecord(name, serial)
        {
            Phase = Enum.Parse<MemberPhase>(command.Text("phase", "Ready"), ignoreCase: true),
            Cause = command.Text("phase", "") == "replacing" && command.Text("cause", "") != "none"
                ? Enum.Parse<ReplacementCause>(command.Text("cause", "BadData"), ignoreCase: true)
                : null,
            Since = Ago(command, "since") ?? Now,
            IsSeed = command.Has("seed"),
            SilentSince = Ago(command, "silent-for"),
            Restarts = (int)command.Number("restarts", 0),
            RestartedAt = Ago(command, "restarted"),
            RolledTo = command.Text("rolled-to", ""),
            DefragmentedAt = Ago(command, "defragmented"),
            Reason = "(as recorded)",
        });
        _observed = _observed with { Record = record with { NextSerial = Math.Max(record.NextSerial, serial + 1) } };
    }

    private void AddVolume(Command command, string name)
    {
        string volume = command.Text("volume", "ok");
        if (volume == "none" || name.StartsWith('~'))
            return;
        _volumes.Add(new ObservedVolume(name, "v", "1")
        {
            IsOurs = volume != "foreign",
            IsTerminating = volume == "deleted",
            IsLost = volume == "lost",
            IsRetained = volume == "retained",
            MarkedFor = volume is "unmarked" or "foreign" ? 0UL : 7UL,
            RequestedBytes = (long)command.Number("requested", 10),
            CapacityBytes = (long)command.Number("capacity", command.Number("requested", 10)),
            AwaitsRestart = command.Has("awaits-restart"),
        });
    }

    private void AddPod(Command command, string name)
    {
        string pod = command.Text("pod", "up");
        if (pod == "none" || name.StartsWith('~'))
            return;
        _pods.Add(new ObservedPod(name, "p", "1")
        {
            IsOurs = pod != "foreign",
            Template = command.Text("template", "new"),
            CreatedAt = Ago(command, "age") ?? (Now - TimeSpan.FromHours(1)),
            IsTerminating = pod == "ending",
            IsFinished = pod == "finished",
            ReadySince = pod == "up" ? Ago(command, "ready") ?? (Now - TimeSpan.FromHours(1)) : null,
            InitialCluster = command.Text("told", ""),
            IsOpenToClients = !command.Has("closed"),
            Recovery = (int)command.Number("forced", 0),
            Zone = command.Text("zone", ""),
            Crashes = (int)command.Number("crashes", 0),
            AwaitsStart = pod == "held",
            StartedAt = Ago(command, "started"),
            ReportsBadData = command.Has("bad-data"),
            Problem = pod switch
            {
                "crashing" => PodProblem.Crashing,
                "init-failing" => PodProblem.InitFailing,
                "pending" => PodProblem.Unschedulable,
                "imageless" => PodProblem.ImageMissing,
                _ => PodProblem.None,
            },
            ProblemText = pod is "up" or "ending" or "starting" or "finished" ? "" : pod,
        });
    }

    private void AddAnswer(Command command, string name) => _answers.Add(new ObservedMemberStatus(name, IdOf(name), 7)
    {
        IsLearner = command.Has("learner"),
        LeaderId = command.Has("leaderless") ? 0UL : 1UL,
        RaftIndex = 10_000,
        AppliedIndex = 10_000 - command.Number("lag", 0),
        Term = 3,
        Revision = (long)command.Number("revision", 0),
        ServesReads = !command.Has("leaderless"),
        CaughtUpObservations = (int)command.Number("caught-up", 0),
        MembersSeen = command.Text("sees", "all"),
        Version = command.Text("runs", ""),
        ClusterVersion = command.Text("cluster-says", ""),
        DataVersion = command.Text("data", ""),
        StoreBytes = (long)command.Number("store", 100),
        StoreInUseBytes = (long)command.Number("used", 100),
        IsMemoryFull = command.Has("memory-full"),
        Hashes = command.Has("compared") ? Disagreement : null,
    });

    /// <summary>Has the API server refuse the action that the plan chooses now.</summary>
    private void Refuse(Command command)
    {
        var problem = new ClusterAction.Blocked(BlockReason.NotAllowed, "(why)");
        var refusal = new RefusedAction(Decide().Action, problem, Ago(command, "ago") ?? Now)
        {
            CuredByVersion = command.Has("cured-by") ? command.Text("cured-by") : null,
        };
        _observed = _observed with { Refusals = [.. _observed.Refusals, refusal] };
    }

    private Decision Decide()
    {
        ObservedCluster observed = _observed with
        {
            Pods = [.. _pods],
            Volumes = [.. _volumes],
            Members = _isListKnown ? [.. _entries] : null,
            Answers =
            [
                .. _answers.Select(each => each.LeaderId == 0 ? each : each with { LeaderId = _leader }),
            ],
        };
        return ClusterPlan.Explain(_desired, observed);
    }

    private string Plan()
    {
        (PlanRule rule, ClusterAction action) = Decide();
        IEnumerable<string> details = action.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => !Hidden.Contains(property.Name))
            .Select(property => (property.Name, Value: $"{property.GetValue(action)}"))
            .Where(property => property.Value is not ("" or "False"))
            .Select(property => $" {property.Name}={property.Value}");
        return $"{action.GetType().Name}{string.Concat(details)}   [{rule.Name}]\n  {action.Why}";
    }

    private static DateTimeOffset? Ago(Command command, string name) =>
        command.Has(name) ? Now - TimeSpan.FromSeconds(command.Number(name)) : null;

    /// <summary>A reachable source cluster with ID 7, or the named obstacle.</summary>
    private static ObservedSource SourceOf(string word) => word == "serves"
        ? new ObservedSource(7)
        : new ObservedSource(
            0)
        { BlockReason = Enum.Parse<BlockReason>(word, ignoreCase: true), Problem = "(what is wrong)" };

    private static ObservedUpgradeSnapshot SnapshotFoundAs(string how, Command command) => new(how != "foreign")
    {
        IsGood = how == "good",
        EndedAt = how is "good" or "failed" ? Ago(command, "over") ?? Now : null,
        Problem = how is "failed" or "pending" ? "(what is wrong)" : "",
    };

    private static AlarmKind KindOf(string word) => word == "nospace" ? AlarmKind.NoSpace : AlarmKind.Corrupt;

    /// <summary>demo-N has ID 100 + N. Unmanaged members have their ID in their name.</summary>
    private static ulong IdOf(string name) => name.StartsWith('~')
        ? ulong.Parse(name.AsSpan(1), CultureInfo.InvariantCulture)
        : 100 + ulong.Parse(name.AsSpan(name.LastIndexOf('-') + 1), CultureInfo.InvariantCulture);
}
