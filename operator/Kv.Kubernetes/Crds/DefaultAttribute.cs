namespace Kv.Kubernetes.Crds;

/// <summary>Makes the property's initial value the default that the API server fills in.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class DefaultAttribute : Attribute;
