using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Changes the new pods of a test's namespace, as the webhook of a mesh or a policy engine does.</summary>
internal static class PodMutation
{
    /// <summary>Returns once the API server applies the change.</summary>
    /// <param name="serials">The numbers of the members to change, such as <c>01</c>.</param>
    /// <param name="patch">A JSONPatch, in CEL.</param>
    public static async Task AddAsync(ScenarioFixture site, string serials, string patch)
    {
        string policy = $$"""
            apiVersion: admissionregistration.k8s.io/v1beta1
            kind: MutatingAdmissionPolicy
            metadata: { name: {{site.Space}} }
            spec:
              failurePolicy: Fail
              reinvocationPolicy: Never
              matchConstraints:
                namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: {{site.Space}} } }
                resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
              matchConditions:
              - name: member
                expression: has(object.metadata.name) && object.metadata.name.matches('-[{{serials}}]$')
              mutations:
              - patchType: JSONPatch
                jsonPatch:
                  expression: |
                    [{{patch.ReplaceLineEndings(" ")}},
                     JSONPatch{ op: "add", path: "/metadata/labels/mutated", value: "yes" }]
            ---
            apiVersion: admissionregistration.k8s.io/v1beta1
            kind: MutatingAdmissionPolicyBinding
            metadata: { name: {{site.Space}} }
            spec: { policyName: {{site.Space}} }
            """;
        await site.Kubectl.RunWithAsync(policy, "apply", "--server-side", "-f", "-");
        await UntilAsync(site, serials, isApplied: true);
    }

    /// <summary>Returns once the API server no longer applies the change.</summary>
    public static async Task RemoveAsync(ScenarioFixture site, string serials)
    {
        await site.Kubectl.RunAsync("delete", "mutatingadmissionpolicy,mutatingadmissionpolicybinding", site.Space);
        await UntilAsync(site, serials, isApplied: false);
    }

    private static async Task UntilAsync(ScenarioFixture site, string serials, bool isApplied)
    {
        string[] trial =
            ["run", $"trial-{serials[0]}", "--namespace", site.Space, "--image=none", "--dry-run=server", "-o", "json"];
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        for (int attempt = 0; ; attempt++)
        {
            (int code, string output, string error) = await site.Kubectl.TryAsync(trial);
            if (code == 0 && output.Contains("mutated", StringComparison.Ordinal) == isApplied)
                return;
            Assert.True(attempt < 60, $"The change of the policy has not taken effect. {error}");
            await timer.WaitForNextTickAsync();
        }
    }
}
