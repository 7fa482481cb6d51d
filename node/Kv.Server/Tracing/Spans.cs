using System.Diagnostics;
using Kv.Primitives;

namespace Kv.Server.Tracing;

/// <summary>The node's ActivitySource. If traces are not exported, it has no listeners, and tracing costs only the
/// check for listeners.</summary>
internal static class Spans
{
    public const string SourceName = "Kv.Node";

    /// <summary>The tag that holds the error of a failed request.</summary>
    public const string Outcome = "kv.outcome";

    public static ActivitySource Source { get; } = new(SourceName, ProductText.ServerVersion);

    public static bool IsEnabled => Source.HasListeners();

    /// <summary>Starts a child span of the current call, if that call is sampled.</summary>
    public static Activity? BeginChild(string name) => IsEnabled && Activity.Current is { IsAllDataRequested: true }
        ? Source.StartActivity(name)
        : null;
}
