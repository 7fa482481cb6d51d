using System.ComponentModel;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvOldKeyStatus : ApiModel
{
    public const int CountMax = 32;

    [Description("The public key.")]
    public string? Recipient { get; set; }

    [Description(
        "Time when retention is expected to delete the last backup for this key. Unset if that is not known, as " +
        "for a snapshot that only you delete. Keep the private key until this entry is gone.")]
    public DateTime? NeededUntil { get; set; }

    [Description("True if the identity Secret exists, but none of its keys opens some of those backups.")]
    public bool? Missing { get; set; }
}
