using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>A bucket of Google Cloud Storage and its connection settings.</summary>
public abstract class GcsStore : ApiModel
{
    [Required]
    [Pattern("^[a-z0-9][-a-z0-9._]*[a-z0-9]$")]
    [Length(3, 222)]
    [Description("Name of the bucket. The bucket must already exist.")]
    public string Bucket { get; set; } = "";

    [Pattern("^https?://[^/\\s$]+/?$")]
    [Length(1, 512)]
    [Description("URL of the service, such as a private endpoint. Defaults to https://storage.googleapis.com.")]
    public string? Endpoint { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of a Secret in the same namespace with a service account's key in credentials.json, and optionally " +
        "ca.crt. To use the workload identity of the pod's service account, leave it unset.")]
    public string? CredentialsSecret { get; set; }
}

/// <summary>A container of Azure Blob Storage and its connection settings.</summary>
public abstract class AzureStore : ApiModel
{
    [Required]
    [Pattern("^[a-z0-9]+$")]
    [Length(3, 24)]
    [Description("Name of the storage account.")]
    public string Account { get; set; } = "";

    [Required]
    [Pattern("^[a-z0-9](-?[a-z0-9])*$")]
    [Length(3, 63)]
    [Description("Name of the container. The container must already exist.")]
    public string Container { get; set; } = "";

    [Pattern("^https?://[^/\\s$]+(/[a-z0-9]*)?$")]
    [Length(1, 512)]
    [Description("URL of the account's blob service. Defaults to https://ACCOUNT.blob.core.windows.net.")]
    public string? Endpoint { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of a Secret in the same namespace with the key accountKey or sasToken, and optionally ca.crt. To use " +
        "the workload identity of the pod's service account, leave it unset.")]
    public string? CredentialsSecret { get; set; }
}
