using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.ApiCalls;

/// <summary>The options with which the operator creates objects.</summary>
internal static class OwnWrites
{
    public static WriteOptions Real { get; } = new() { FieldManager = Names.FieldManager };

    /// <summary>The options for a dry run, which stores nothing and only asks whether the API server would accept the
    /// object.</summary>
    public static WriteOptions DryRun { get; } = new() { FieldManager = Names.FieldManager, DryRun = true };
}
