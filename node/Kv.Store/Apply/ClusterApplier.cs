using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;

namespace Kv.Store;

/// <summary>Applies cluster-level requests: alarms, versions and member attributes.</summary>
internal sealed class ClusterApplier(MembershipStore members, AlarmStore alarms)
{
    /// <summary>Returns false if the request is of a type that this method does not handle.</summary>
    public bool TryApply(ulong index, InternalRaftRequest request, out KvError error)
    {
        error = KvError.None;
        if (request.ClusterVersionSet is { } version)
            SetVersion(index, version.Ver);
        else if (request.ClusterMemberAttrSet is { } said)
            members.SetAttributes(said.MemberID, said.MemberAttributes.Name, [.. said.MemberAttributes.ClientUrls]);
        else if (request.DowngradeInfoSet is { } downgrade)
            members.SetDowngrade(downgrade.Enabled ? RequireVersion(index, downgrade.Ver) : null);
        else
            return false;
        return true;
    }

    public KvError ApplyAlarm(AlarmRequest request, out IMessage? answer)
    {
        var response = new AlarmResponse();
        answer = response;
        switch (request.Action)
        {
            case AlarmRequest.Types.AlarmAction.Get:
                response.Alarms.AddRange(alarms.Raised(request.Alarm));
                break;
            case AlarmRequest.Types.AlarmAction.Activate when request.Alarm != AlarmType.None:
                response.Alarms.Add(alarms.Activate(request.MemberID, request.Alarm));
                break;
            case AlarmRequest.Types.AlarmAction.Deactivate:
                if (alarms.Deactivate(request.MemberID, request.Alarm) is { } ended)
                    response.Alarms.Add(ended);
                break;
            default:
                break;
        }

        return KvError.None;
    }

    /// <summary>Applies a v2 request written by etcd 3.5 or older.</summary>
    /// <exception cref="CorruptDataException">The entry is not a valid request.</exception>
    public KvError ApplyV2(ulong index, ReadOnlySpan<byte> entry)
    {
        if (!V2Change.TryRead(entry, out V2Change? change))
            throw DamagedEntry.Of(index, "the entry is not a valid request");
        if (change.Version is { } version)
            SetVersion(index, version);
        if (change.Said is { } reported)
            members.SetAttributes(change.Member, reported.Name, reported.ClientUrls);
        return KvError.None;
    }

    private static string RequireVersion(ulong index, string version) =>
        MemberRows.IsVersion(version) ? version : throw DamagedEntry.Of(index, $"\"{version}\" is not a valid version");

    private void SetVersion(ulong index, string version) => members.SetVersion(RequireVersion(index, version));
}
