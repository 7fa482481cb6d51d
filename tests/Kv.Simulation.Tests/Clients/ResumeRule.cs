namespace Kv.Simulation.Tests.Clients;

/// <summary>Where a client resumes a watcher after it has lost its connection.</summary>
internal enum ResumeRule
{
    /// <summary>After the last event or progress notification, ignoring the fragments of an unfinished response. This
    /// is etcd's Go client, and thus the Kubernetes API server.</summary>
    AfterEvent,

    /// <summary>After the last event, or at the revision of a progress notification or a created response, as jetcd
    /// does.</summary>
    AfterEventOrAtHeader,

    /// <summary>After the header of any response except the created response, as APISIX does.</summary>
    AfterHeader,

    /// <summary>After the header of any response, as npm's etcd3 does.</summary>
    AfterEveryHeader,
}
