using k8s.Models;
using Kv.Primitives;

namespace Kv.Kubernetes.Entities;

/// <summary>A Kubernetes quantity that keeps its spelling. The base class would write "1024Mi" as "1Gi", which would
/// change the hash of a pod template. A malformed text counts as zero, and is passed on for the API server to reject,
/// so that one bad quantity does not make its whole object unreadable.</summary>
public sealed class ExactQuantity(string text)
    : ResourceQuantity(QuantityText.Parse(text) ?? 0, 0, SuffixFormat.DecimalSI)
{
    public override string ToString() => text;
}
