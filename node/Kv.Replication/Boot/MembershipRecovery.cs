using System.Text.Json;
using Kv.Raft;
using Kv.Storage;
using Kv.Storage.Log;
using Kv.Storage.Snap;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Finds out who was in the cluster at the last entry that the page file contains.
/// <para>A data directory has several records of that, and they may contradict each other:</para>
/// <code>
/// record                               wrong in data written by
/// the .snap file, then the log         (the truth up to etcd 3.5; later versions and kv-node write it too)
/// ConfState in the .snap file          (the truth about votes, in every version)
/// ConfState in the page file           snapshot restore of etcd 3.5, until the next change of the membership
/// bucket "members" in the page file    etcd 3.5.1 to 3.5.19: promoted learners are still learners;
///                                      snapshot restore of etcd 3.4: the members of the former cluster are there too
/// </code>
/// <para>So the members come from the <c>.snap</c> file and the entries after it, and each is a voter or a learner as
/// the ConfState there says. The page file stands in only for what is missing there.</para></summary>
public static class MembershipRecovery
{
    /// <param name="contents">The log from the newest snapshot on that the page file contains.</param>
    /// <param name="entries">The same entries, as Raft has them.</param>
    /// <param name="applied">The last entry that the page file contains.</param>
    /// <exception cref="CorruptDataException">A record of the membership is damaged.</exception>
    public static RecoveredMembership Run(
        IDisk disk,
        MemberFiles files,
        LogContents contents,
        IReadOnlyList<Entry> entries,
        Backend backend,
        ulong applied)
    {
        using StoreSnapshot store = backend.BeginSnapshot();
        MemberList stored = store.Members;
        SnapFile? file = LoadFile(disk, files, contents.From);
        V2Document? document = file is null ? null : TryRead(file.Document);
        if (contents.From.Index > 0 && document is null)
        {
            // The .snap file was deleted or is damaged.
            ConfState known = ConfStates.AtApplied(contents, entries, backend, applied);
            var requests = new MembershipReplay(Fit(stored, known, stored), new V2Keys(), stored);
            Replay(requests, entries, applied: 0);
            return new RecoveredMembership(known, requests.Members, requests.Keys);
        }

        ConfState conf = file is null ? ConfState.Empty : ConfStates.FromLog(file.Members);
        MemberList start = document is null ? MemberList.Empty : Fit(document, conf, stored);
        var replay = new MembershipReplay(start, document?.Keys ?? new V2Keys(), stored);
        conf = Replay(replay, entries, applied, conf);
        MemberList members = replay.Members with
        {
            Removed = StillRemoved(replay.Members, stored, entries.Where(entry => entry.Index > applied)),
            Version = stored.Version.Length > 0 ? stored.Version : start.Version,
            Downgrade = stored.Downgrade,
        };
        return new RecoveredMembership(conf, members, replay.Keys);
    }

    /// <summary>The membership that a snapshot from the leader came with; <paramref name="stored"/> is what its page
    /// file says.</summary>
    public static MemberList Of(Snapshot snapshot, MemberList stored) =>
        TryRead(snapshot.Data) is { } document
            ? Fit(document, snapshot.Conf, stored)
            : Fit(stored, snapshot.Conf, stored);

    /// <summary>The same at the index of the page file, if that is later than the message's: the page file has the
    /// newer names and URLs, and <paramref name="conf"/> says who is in the cluster by then.</summary>
    public static MemberList After(Snapshot snapshot, ConfState conf, MemberList stored)
    {
        MemberList earlier = Of(snapshot, stored);
        return Fit(stored with { Removed = stored.Removed.Union(earlier.Removed).ToHashSet() }, conf, earlier);
    }

    /// <summary>The document of a <c>.snap</c> file or of a snapshot message; null if there is none, or none that can
    /// be read.</summary>
    public static V2Document? TryRead(ReadOnlyMemory<byte> document)
    {
        if (document.IsEmpty)
            return null;
        try
        {
            return V2Document.Read(document.Span);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // etcd's own repair marks the members of a former cluster as removed in the page file alone; those marks stay. A
    // mark is wrong for a current member, and premature if its entry is yet to be applied (etcd 3.4 writes it early).
    private static HashSet<ulong> StillRemoved(MemberList replayed, MemberList stored, IEnumerable<Entry> unapplied)
    {
        HashSet<ulong> removed = [.. stored.Removed.Where(id => replayed.Find(id) is null)];
        foreach (Entry entry in unapplied)
        {
            if (entry.Type != EntryType.Normal && ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
                removed.Remove(change.Node.Value);
        }

        removed.UnionWith(replayed.Removed);
        return removed;
    }

    private static MemberList Fit(V2Document document, ConfState conf, MemberList stored) => Fit(
        stored with
        {
            Members = document.Members,
            Removed = document.Removed,
            Surplus = document.Surplus,
            Version = stored.Version.Length > 0 ? stored.Version : document.Version,
        },
        conf,
        stored);

    // Raft knows who is in and who votes, the list knows their names and URLs.
    private static MemberList Fit(MemberList list, ConfState conf, MemberList fallback)
    {
        ClusterMember[] members =
        [
            .. conf.Voters.Concat(conf.VotersOutgoing).Concat(conf.Learners).Distinct().Order()
                .Select(id => (list.Find(id.Value) ?? fallback.Find(id.Value) ?? Nameless(id)) with
                {
                    IsLearner = conf.Learners.Contains(id),
                }),
        ];
        HashSet<ulong> ids = [.. members.Select(static member => member.Id)];
        return list with
        {
            Members = members,
            Removed = list.Removed.Except(ids).ToHashSet(),
            Surplus = [.. list.Surplus.Where(each => !ids.Contains(each.Id) && !list.Removed.Contains(each.Id))],
        };
    }

    private static ClusterMember Nameless(NodeId id) => new(id.Value, [], IsLearner: false, Name: "", ClientUrls: []);

    private static SnapFile? LoadFile(IDisk disk, MemberFiles files, in LogSnapshot from)
    {
        string path = SnapDirectory.PathOf(files.Snapshots, from);
        return from.Index > 0 && disk.FileExists(path) ? SnapDirectory.Load(disk, path, out _) : null;
    }

    private static ConfState Replay(
        MembershipReplay replay, IReadOnlyList<Entry> entries, ulong applied, ConfState? conf = null)
    {
        conf ??= ConfState.Empty;
        foreach (Entry entry in entries)
        {
            bool isApplied = entry.Index <= applied;
            if (entry.Type == EntryType.Normal)
                replay.Apply(entry.Data.Span, isApplied);
            else if (isApplied)
                conf = Apply(replay, entry, conf);
        }

        return conf;
    }

    private static ConfState Apply(MembershipReplay replay, in Entry entry, ConfState conf)
    {
        if (!ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
            return conf;
        KvError error = replay.Apply((MemberChange)change.Type, change.Node.Value, change.Context.Span);
        return error == KvError.None && ConfChanger.TryApply(conf, change.ToV2(), out ConfState? next) ? next : conf;
    }
}

/// <summary>What a start found out about the cluster.</summary>
/// <param name="Conf">Who votes, for Raft.</param>
/// <param name="Members">Their names and URLs, the ids that were removed, and the version of the cluster.</param>
/// <param name="Keys">What clients of API v2 have stored.</param>
public sealed record RecoveredMembership(ConfState Conf, MemberList Members, V2Keys Keys);
