using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Planning;

/// <summary>A member's data on a simulated volume.</summary>
public sealed class SimulatedStore(ulong memberId, ulong clusterId)
{
    public ulong MemberId => memberId;

    public ulong ClusterId => clusterId;

    public bool IsBroken { get; set; }

    /// <summary>Whether it was blamed without evidence of its own, so that it may be the good copy.</summary>
    public bool IsOutvoted { get; set; }

    /// <summary>The number of entries not yet applied.</summary>
    public ulong Lag { get; set; }

    /// <summary>The latest membership change that the member has applied.</summary>
    public int ConfigVersion { get; set; }

    public long Bytes { get; set; } = 1000;
}

/// <summary>A simulated PersistentVolumeClaim and its data.</summary>
public sealed class SimulatedVolume(string member, string uid)
{
    public string Member => member;

    public string Uid => uid;

    public SimulatedStore? Store { get; set; }

    public bool IsTerminating { get; set; }

    public bool IsRetained { get; set; }

    public ulong MarkedFor { get; set; }

    public long Requested { get; set; }

    public long Capacity { get; set; }

    public ObservedVolume Look() => new(member, uid, "1")
    {
        IsTerminating = IsTerminating,
        IsRetained = IsRetained,
        MarkedFor = MarkedFor,
        RequestedBytes = Requested,
        CapacityBytes = Capacity,
        AwaitsRestart = Capacity != 0 && Capacity < Requested,
    };
}

/// <summary>A Pod, and the process in it.</summary>
public sealed class SimulatedPod(string member, string uid, string template, DateTimeOffset createdAt)
{
    public string Member => member;

    public string Uid => uid;

    public string Template => template;

    public required PodStart Start { get; init; }

    public required string InitialCluster { get; init; }

    /// <summary>The number of the recovery that created this pod.</summary>
    public int Recovery { get; init; }

    public bool IsTerminating { get; set; }

    public bool IsOpen { get; set; }

    /// <summary>The number of steps until the pod has started or terminated.</summary>
    public int Delay { get; set; }

    public DateTimeOffset? UpSince { get; set; }

    public int Crashes { get; set; }

    public string ProblemText { get; set; } = "";

    public ObservedPod Look() => new(member, uid, "1")
    {
        Template = template,
        CreatedAt = createdAt,
        IsTerminating = IsTerminating,
        ReadySince = UpSince,
        InitialCluster = InitialCluster,
        IsOpenToClients = IsOpen,
        Recovery = Recovery,
        Crashes = Crashes,
        Problem = Crashes > 0 && UpSince is null ? PodProblem.Crashing : PodProblem.None,
        ProblemText = ProblemText,
    };
}
