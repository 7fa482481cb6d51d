namespace Kv.Kubernetes;

/// <summary>An object with a status (the observed state).</summary>
public interface IStatus<TStatus>
{
    TStatus Status { get; set; }
}
