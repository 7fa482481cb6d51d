using Kv.Operator.Members;

namespace Kv.Operator.Objects;

/// <summary>What an installation of the operator decides for all clusters.</summary>
public sealed record OperatorDefaults
{
    /// <summary>Where images of the node are, without tag; the tag is the version.</summary>
    public string ImageRepository { get; init; } = "kvoperator/kv-node";

    /// <summary>Version of clusters that name none.</summary>
    public string DefaultVersion { get; init; } = "3.7.1";

    /// <summary>What names of Services end in.</summary>
    public string ClusterDomain { get; init; } = "cluster.local";

    /// <summary>Address that members listen on, as it stands in a URL. All, as a port that is forwarded comes in at
    /// localhost; <c>$(POD_IP)</c> where pods share one network.</summary>
    public string MemberAddress { get; init; } = "0.0.0.0";

    /// <summary>The networks in which etcd clusters can be adopted; null allows all.</summary>
    public AddressRanges? AdoptionRanges { get; init; }

    /// <summary>The namespace of the operator's pods, which the members' NetworkPolicies must admit.</summary>
    public string OperatorNamespace { get; init; } = "kv-operator";
}
