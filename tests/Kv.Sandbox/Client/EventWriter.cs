using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Client;

/// <summary>Writes Kubernetes events. A repeated event increments the existing one's count.</summary>
internal sealed class EventWriter(SandboxClient client, string component)
{
    private const int RememberedMax = 1000;

    private readonly Dictionary<string, (string Path, int Count)> _reported = [with(StringComparer.Ordinal)];
    private readonly Lock _lock = new();
    private int _number;

    public async Task WriteAsync(
        JsonObject about, string apiVersion, string kind, string type, string reason, string message,
            CancellationToken cancellationToken)
    {
        string now = TimeConverter.ToText(DateTime.UtcNow);
        string key = $"{kind} {about.Text("metadata", "uid")} {reason} {message}";
        string space = about.Text("metadata", "namespace") is { Length: > 0 } own ? own : "default";
        string name = $"{about.Text("metadata", "name")}.{DateTime.UtcNow.Ticks:x}{Interlocked.Increment(ref _number)}";
        (string Path, int Count) reported;
        lock (_lock)
        {
            if (_reported.Count > RememberedMax)
                _reported.Clear();
            bool isKnown = _reported.TryGetValue(key, out reported);
            reported = isKnown ? (reported.Path, reported.Count + 1) : (ObjectPath.Core("events", space, name), 1);
            _reported[key] = reported;
        }

        try
        {
            if (reported.Count > 1)
            {
                await client.MergeAsync(
                    reported.Path,
                    new JsonObject { ["count"] = reported.Count, ["lastTimestamp"] = now },
                    cancellationToken);
                return;
            }

            await client.CreateAsync(ObjectPath.Core("events", space), new JsonObject
            {
                ["metadata"] = new JsonObject { ["name"] = name, ["namespace"] = space },
                ["involvedObject"] = new JsonObject
                {
                    ["apiVersion"] = apiVersion,
                    ["kind"] = kind,
                    ["namespace"] = about.Text("metadata", "namespace"),
                    ["name"] = about.Text("metadata", "name"),
                    ["uid"] = about.Text("metadata", "uid"),
                },
                ["type"] = type,
                ["reason"] = reason,
                ["message"] = message,
                ["count"] = 1,
                ["firstTimestamp"] = now,
                ["lastTimestamp"] = now,
                ["source"] = new JsonObject { ["component"] = component },
                ["reportingComponent"] = component,
                ["reportingInstance"] = component,
            }, cancellationToken);
        }
        catch (Exception fault) when (fault is ApiFaultException or HttpRequestException)
        {
            // Events are informational, so a failure is ignored.
        }
    }
}
