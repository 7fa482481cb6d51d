using k8s.Models;

namespace Kv.Operator.Api;

/// <summary>Makes the API server refuse settings with which no member can get a pod. Objects that are already stored
/// may have such settings, and Kubernetes 1.29 checks every rule on every write, even on a write of the status. So each
/// check becomes two rules. One rule applies to new objects, which are recognized by having no status, and the other
/// applies when the field changes.</summary>
internal static class MemberRules
{
    public static V1CustomResourceDefinition AddTo(V1CustomResourceDefinition clusters)
    {
        V1JSONSchemaProps root = clusters.Spec.Versions.Single().Schema.OpenAPIV3Schema;
        Add(
            root,
            "spec.resources",
            at => $"!has({at}.requests) || !has({at}.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, " +
                $"!(k in {at}.requests) || !(k in {at}.limits) || " +
                $"{Quantity($"{at}.requests[k]")}.compareTo({Quantity($"{at}.limits[k]")}) <= 0)",
            "has a request above its limit: raise the limit too");
        string flags = string.Join('|', Reserved.Flags).Replace("=", "(=|$)", StringComparison.Ordinal);
        Add(
            root,
            "spec.pod.flags",
            at => $"{at}.all(f, !f.matches('^--({flags})'))",
            "cannot have a flag that the operator sets or that endangers the data. Those begin with: " +
            string.Join(", ", Reserved.Flags));
        AddNames(root, "containers", Reserved.Containers);
        AddNames(root, "initContainers", Reserved.Containers);
        AddNames(root, "volumes", Reserved.Volumes);
        return clusters;
    }

    // Builds the CEL expression that parses a quantity, which is either a string or an integer. The simpler
    // quantity(string(x)) cannot be used, because the API server finds no bound for its cost.
    private static string Quantity(string value) =>
        $"(string({value}) == {value} ? quantity({value}) : quantity('0').add(int({value})))";

    private static void AddNames(V1JSONSchemaProps root, string list, string[] reserved)
    {
        // A CEL rule sees only the fields that the schema declares, so the item's name is declared here. The name may
        // also be an integer, because YAML may have turned a stored name into a number.
        var item = (V1JSONSchemaProps)root.Properties["spec"].Properties["pod"].Properties[list].Items;
        item.Properties = new Dictionary<string, V1JSONSchemaProps>
        {
            ["name"] = new() { XKubernetesIntOrString = true, Description = "A name that the operator does not use." },
        };
        Add(
            root,
            $"spec.pod.{list}",
            at => $"{at}.all(x, !has(x.name) || !(x.name in ['{string.Join("', '", reserved)}']))",
            $"cannot use the operator's names: {string.Join(", ", reserved)}");
    }

    private static void Add(V1JSONSchemaProps root, string path, Func<string, string> isValid, string problem)
    {
        string[] steps = path.Split('.');
        string IsSetIn(string whole) =>
            string.Join(" && ", steps.Select((_, last) => $"has({whole}.{string.Join('.', steps[..(last + 1)])})"));
        V1ValidationRule Unless(string exception) => new()
        {
            Rule = $"!({IsSetIn("self")}) || {exception} || {isValid($"self.{path}")}",
            Message = $"{path} {problem}",
        };
        root.XKubernetesValidations =
        [
            .. root.XKubernetesValidations,
            Unless("has(self.status)"),
            Unless($"({IsSetIn("oldSelf")} && self.{path} == oldSelf.{path})"),
        ];
    }
}
