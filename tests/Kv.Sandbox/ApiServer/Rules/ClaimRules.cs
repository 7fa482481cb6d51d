using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Errors;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Rules;

/// <summary>Validates PersistentVolumeClaims. A claim must request a size, and updates may only expand it.</summary>
internal static class ClaimRules
{
    private const string ImmutableFault = "spec is immutable after creation except resources.requests and "
        + "volumeAttributesClassName for bound claims";
    private const string ShrinkFault = "field can not be less than status.capacity";

    public static IEnumerable<FieldError> FindFaults(JsonObject claim, JsonObject? old)
    {
        if (!claim.Texts("spec", "accessModes").Any())
            yield return FieldError.Required("spec.accessModes", "at least 1 access mode is required");
        JsonNode? requested = claim.At("spec", "resources", "requests", "storage");
        if (requested is null)
            yield return FieldError.Required("spec.resources[storage]");
        else if (!Quantity.TryRead(requested, out Quantity size) || size.Nano.Sign <= 0)
            yield return FieldError.Invalid("spec.resources[storage]", requested, "must be greater than zero");
        else if (old is not null && IsBelow(size, old))
            yield return FieldError.Forbidden("spec.resources.requests.storage", ShrinkFault);

        if (old is not null && !JsonFields.AreSame(Fixed(old), Fixed(claim)))
            yield return FieldError.Forbidden("spec", ImmutableFault);
    }

    private static bool IsBelow(Quantity size, JsonObject old) =>
        (Quantity.TryRead(old.At("status", "capacity", "storage"), out Quantity has) && size < has)
        || (Quantity.TryRead(old.At("spec", "resources", "requests", "storage"), out Quantity had) && size < had);

    // Returns the immutable part of the spec. The class and volume are excluded because they may be set later.
    private static JsonObject Fixed(JsonObject claim)
    {
        JsonObject spec = claim.Map("spec")?.Copy() ?? [];
        spec.Remove("resources");
        spec.Remove("volumeName");
        spec.Remove("storageClassName");
        return spec;
    }
}
