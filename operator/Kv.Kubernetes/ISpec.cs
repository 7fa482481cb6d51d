namespace Kv.Kubernetes;

/// <summary>An object with a spec (the desired state).</summary>
public interface ISpec<TSpec>
{
    TSpec Spec { get; set; }
}
