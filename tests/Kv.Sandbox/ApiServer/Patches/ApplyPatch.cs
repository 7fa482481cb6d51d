using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Responses;
using Kv.Sandbox.ApiServer.Types;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Patches;

/// <summary>Server-side apply. The manager's fields are merged into the object. Fields that it no longer lists are
/// removed unless another manager owns them. Changing a field owned by another manager is a conflict.</summary>
internal static class ApplyPatch
{
    /// <param name="live">The stored object; null if it does not exist.</param>
    /// <exception cref="RefusedException">There are conflicts and force is not set.</exception>
    public static JsonObject Apply(
        ResourceType type, JsonObject? live, JsonObject applied, ManagedFields.Writer writer, bool isForced)
    {
        var shape = Shape.Of(type);
        FieldSet desired = ManagedFields.Owned(FieldSet.Of(applied, shape), writer.Subresource);
        if (live is null)
        {
            JsonObject created = applied.Copy();
            var fields = ManagedFields.Of([]);
            fields.OnApply(writer, desired, forced: new FieldSet());
            fields.WriteTo(created);
            return created;
        }

        var managed = ManagedFields.Of(live);
        FieldSet conflicts = FindConflicts(managed, live, applied, desired, writer, shape, isForced);
        JsonObject merged = Merge(live.Copy(), applied, shape);
        FieldSet kept = managed.OfOthers(writer).Union(desired);
        FieldChanges.Remove(managed.AppliedBy(writer).Except(kept), kept, merged, shape);
        managed.OnApply(writer, desired, conflicts);
        managed.WriteTo(merged);
        return merged;
    }

    private static FieldSet FindConflicts(
        ManagedFields managed,
        JsonObject live,
        JsonObject applied,
        FieldSet desired,
        ManagedFields.Writer writer,
        Shape shape,
        bool isForced)
    {
        FieldSet differing = FieldChanges.Differing(desired, live, applied, shape);
        FieldSet all = new();
        List<JsonNode?> causes = [];
        foreach (ManagedFields.Entry entry in managed.Entries.Where(each => !each.IsApplyOf(writer)))
        {
            FieldSet conflict = entry.Fields.Intersect(differing);
            all = all.Union(conflict);
            foreach (string path in conflict.Paths())
            {
                string through = entry.Subresource.Length > 0 ? $" with subresource \"{entry.Subresource}\"" : "";
                string by = entry.Operation == "Apply" ? "" : $" using {entry.ApiVersion}";
                causes.Add(new JsonObject
                {
                    ["reason"] = "FieldManagerConflict",
                    ["message"] = $"conflict with \"{entry.Manager}\"{through}{by}",
                    ["field"] = path,
                });
            }
        }

        if (causes.Count == 0 || isForced || IsOfKubectl(writer, live, all, shape))
            return all;
        string list = string.Join('\n', causes.Select(cause => $"{cause.Text("message")}: {cause.Text("field")}"));
        throw new RefusedException(409, "Conflict",
            $"Apply failed with {causes.Count} conflict{(causes.Count > 1 ? "s" : "")}: {list}",
            new JsonObject { ["causes"] = new JsonArray([.. causes]) });
    }

    /// <summary>Whether all conflicts come from kubectl's earlier client-side apply. If so, its server-side apply takes
    /// those fields over.</summary>
    private static bool IsOfKubectl(ManagedFields.Writer writer, JsonObject live, FieldSet conflicts, Shape shape) =>
        writer.Manager == "kubectl"
        && live.Text("metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration") is { } applied
        && conflicts.Except(FieldSet.Of(JsonFields.ParseObject(applied), shape)).IsEmpty;

    private static JsonObject Merge(JsonObject live, JsonObject applied, Shape shape)
    {
        foreach ((string name, JsonNode? value) in applied)
            live[name] = MergeValue(live[name], value, shape.Field(name));
        return live;
    }

    private static JsonNode? MergeValue(JsonNode? live, JsonNode? applied, Shape shape)
    {
        switch (live, applied)
        {
            case (JsonObject before, JsonObject map) when !shape.IsAtomicMap:
                return Merge(before.Copy(), map, shape);
            case (JsonArray before, JsonArray list) when shape.ListType == "map":
                return MergeElements(before, list, shape);
            case (JsonArray before, JsonArray list) when shape.ListType == "set":
                IEnumerable<JsonNode?> fresh = list.Where(each => !before.Any(old => JsonFields.AreSame(old, each)));
                return new JsonArray([.. before.Concat(fresh).Select(each => each?.DeepClone())]);
            default:
                return applied?.DeepClone();
        }
    }

    private static JsonArray MergeElements(JsonArray before, JsonArray applied, Shape shape)
    {
        List<JsonNode?> result = [.. before.Select(each => each?.DeepClone())];
        foreach (JsonNode? element in applied)
        {
            string key = FieldSet.KeyOf(element, shape);
            int at = result.FindIndex(each => FieldSet.KeyOf(each, shape) == key);
            if (at >= 0)
                result[at] = MergeValue(result[at], element, shape.Item());
            else
                result.Add(element?.DeepClone());
        }

        return [.. result];
    }
}
