using Grpc.Core;
using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Restricts the calls that a learner serves. As in etcd, only Status, serializable Range and Snapshot are
/// allowed. Other calls must go to a voter, because a learner may still be catching up.</summary>
internal sealed class LearnerRule(ulong self, MembershipStore members)
{
    private const string StatusPath = "/etcdserverpb.Maintenance/Status";
    private const string SnapshotPath = "/etcdserverpb.Maintenance/Snapshot";
    private const string RangePath = "/etcdserverpb.KV/Range";

    // The operator watches a learner, and gives it its settings before it is promoted.
    private const string QuotasPath = "/kvoperator.StoreUsage/SetQuotas";
    private const string DescribePath = "/kvoperator.MemberState/Describe";
    private const string PreferredPath = "/kvoperator.MemberState/SetPreferred";

    private volatile bool _isLearner;

    public bool IsLearner => _isLearner;

    /// <summary>Call this at startup and after every membership change.</summary>
    public void Update() => _isLearner = members.Find(self) is { IsLearner: true };

    /// <summary>Decides whether a call may start. Range is always admitted; its handler checks whether the request is
    /// serializable.</summary>
    public Status Admit(GrpcMethod method, GrpcCall call) =>
        !_isLearner || method.Path is StatusPath or SnapshotPath or RangePath or QuotasPath or DescribePath
            or PreferredPath
            ? Status.DefaultSuccess
            : GrpcErrors.ToStatus(KvError.NotSupportedForLearner, call);
}
