using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Errors;
using Kv.Sandbox.ApiServer.Requests;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Rules;

/// <summary>Defaulting and validation for Deployments. The selector is immutable and must match the pod template.
/// </summary>
internal static class DeploymentRules
{
    public static void Prepare(JsonObject deployment, bool isNew)
    {
        JsonObject spec = deployment.Ensure("spec");
        spec.Default("replicas", 1);
        spec.Default("revisionHistoryLimit", 10);
        spec.Default("progressDeadlineSeconds", 600);
        JsonObject strategy = spec.Ensure("strategy");
        strategy.Default("type", "RollingUpdate");
        if (strategy.Text("type") == "RollingUpdate")
        {
            JsonObject rolling = strategy.Ensure("rollingUpdate");
            rolling.Default("maxUnavailable", "25%");
            rolling.Default("maxSurge", "25%");
        }

        JsonObject template = spec.Ensure("template", "spec");
        template.Default("restartPolicy", "Always");
        PodRules.PrepareSpec(template);
        if (isNew)
            deployment["status"] = new JsonObject();
    }

    public static IEnumerable<FieldError> FindFaults(JsonObject deployment, JsonObject? old)
    {
        JsonObject? selector = deployment.Map("spec", "selector");
        if (selector is null)
        {
            yield return FieldError.Required("spec.selector");
        }
        else if (!Selectors.Fit(selector, deployment.At("spec", "template", "metadata", "labels")))
        {
            yield return FieldError.Invalid("spec.template.metadata.labels", "...",
                "`selector` does not match template `labels`");
        }

        if (deployment.Text("spec", "strategy", "type") == "Recreate"
            && deployment.Map("spec", "strategy", "rollingUpdate") is not null)
        {
            yield return FieldError.Forbidden(
                "spec.strategy.rollingUpdate", "may not be specified when strategy `type` is 'Recreate'");
        }

        if (old is not null && !JsonFields.AreSame(old.At("spec", "selector"), selector))
            yield return FieldError.Invalid("spec.selector", "...", "field is immutable");
        foreach (FieldError fault in PodRules.FindSpecFaults(
            deployment.Map("spec", "template", "spec") ?? [], "spec.template.spec"))
        {
            yield return fault;
        }
    }
}
