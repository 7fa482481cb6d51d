using System.Text.Json.Nodes;

namespace Kv.Sandbox.ApiServer.Patches;

/// <summary>Applies JSON merge patches (RFC 7386).</summary>
public static class JsonMerge
{
    /// <summary>Changes <paramref name="target"/> as the API server would, and returns it.</summary>
    public static JsonObject Apply(JsonObject target, JsonObject patch)
    {
        foreach ((string name, JsonNode? change) in patch)
        {
            if (change is null)
                target.Remove(name);
            else if (change is JsonObject inner && target[name] is JsonObject before)
                Apply(before, inner);
            else
                target[name] = change is JsonObject added ? Apply([], added) : change.DeepClone();
        }

        return target;
    }
}
