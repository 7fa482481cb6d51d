using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Derives a new member's IDs from its flags, as etcd does. They are stored at the start of the WAL, where
/// later runs read them.</summary>
public static class MemberIdentity
{
    /// <summary>Creates the WAL for a member of a new cluster.</summary>
    public static LogSummary CreateLog(
        IDisk disk, MemberFiles files, ClusterMember[] members, string name, LogOptions options)
    {
        ConfChange[] changes = [.. members.Select(ToChange)];
        ulong cluster = MemberIds.OfCluster(members.Select(member => member.Id));
        ulong self = members.First(member => member.Name == name).Id;
        return MemberLog.Create(disk, files, new LogMetadata(self, cluster), changes, options);
    }

    /// <summary>The members of a new cluster, in the order of their ids.</summary>
    public static ClusterMember[] ToMembers(IEnumerable<InitialMember> members, string token) =>
        [.. members.Select(member => ToMember(member, token)).OrderBy(member => member.Id)];

    /// <summary>The entry that adds a member at the start of a new cluster's log.</summary>
    public static ConfChange ToChange(ClusterMember member) =>
        new(Id: 0, ConfChangeType.AddNode, new NodeId(member.Id), MemberJson.Encode(member));

    private static ClusterMember ToMember(InitialMember member, string token)
    {
        string[] urls = [.. member.PeerUrls.Select(url => url.ToString())];
        return new ClusterMember(MemberIds.OfMember(urls, token), urls, IsLearner: false, member.Name, ClientUrls: []);
    }
}
