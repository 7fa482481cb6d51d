using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class AuthSpec : ApiModel
{
    public const string UserKey = "username";
    public const string PasswordKey = "password";

    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of a Secret with the keys username and password. The user must have the root role.")]
    public string SecretName { get; set; } = "";

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of a Secret with a separate root user for snapshot Jobs. If unset, they use secretName.")]
    public string? SnapshotSecretName { get; set; }
}
