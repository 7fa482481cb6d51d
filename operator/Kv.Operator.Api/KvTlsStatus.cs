using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvTlsStatus : ApiModel
{
    [Description("State of the client port.")]
    public KvPortStatus? Client { get; set; }

    [Description("State of the peer port.")]
    public KvPortStatus? Peer { get; set; }

    [PreserveUnknownFields]
    [Description("The spec.tls that is in force. It lags behind the spec while TLS is turned off or changes issuer.")]
    public TlsSpec? Settings { get; set; }

    [ItemsMaximum(16)]
    [Description("Addresses of the clients that the last step of a change or of a CA rotation waits for.")]
    public IList<string>? Clients { get; set; }
}

public sealed class KvPortStatus : ApiModel
{
    [Description("What the port accepts: Plain, Tls, or both in the modes PlainPreferred and TlsPreferred.")]
    public string? Mode { get; set; }

    [Description("Step of a change of issuer: Copying, Trusting, Presenting or Leaving. Absent if there is none.")]
    public string? IssuerStep { get; set; }
}

public sealed class KvHibernationStatus : ApiModel
{
    [Description("Current step: TakingSnapshot, Stopping, Asleep or Waking.")]
    public string? Step { get; set; }

    [Description("Time when that step began.")]
    public DateTime? Since { get; set; }

    [Description("Name of the KvSnapshot that was taken before the members stopped. Absent if none was taken.")]
    public string? Snapshot { get; set; }
}
