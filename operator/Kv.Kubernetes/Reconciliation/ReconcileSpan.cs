using System.Diagnostics;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>The trace span of one reconcile, created only if traces are exported. It records the object's identity, the
/// actions and the result, but never the contents of objects.</summary>
public static class ReconcileSpan
{
    public const string SourceName = "Kv.Kubernetes";

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Adds an event to the current reconcile span, if there is one.</summary>
    /// <param name="text">A message for users, as in a Kubernetes event; may be empty.</param>
    public static void AddEvent(string name, string text = "")
    {
        if (Current is not { } span)
            return;
        ActivityTagsCollection? tags = text.Length == 0 ? null : new() { ["message"] = text };
        span.AddEvent(new ActivityEvent(name, tags: tags));
    }

    internal static Activity? Begin(string controller, ObjectKey key)
    {
        var span = Source.StartActivity("reconcile");
        if (span is not { IsAllDataRequested: true })
            return span;
        span.SetTag("controller", controller);
        if (key.Namespace is not null)
            span.SetTag("k8s.namespace.name", key.Namespace);
        return span.SetTag("k8s.object.name", key.Name);
    }

    /// <summary>Records the result of the reconcile in the current span.</summary>
    /// <param name="result">The same value as the result label of the metrics.</param>
    internal static void SetResult(string result)
    {
        if (Current is not { } span)
            return;
        span.SetTag("result", result);
        if (result == "error")
            span.SetStatus(ActivityStatusCode.Error);
    }

    private static Activity? Current =>
        Source.HasListeners() && Activity.Current is { IsAllDataRequested: true } span && span.Source == Source
            ? span
            : null;
}
