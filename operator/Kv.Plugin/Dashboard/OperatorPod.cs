using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Dashboard;

/// <summary>A pod of the operator, with the port on which it serves the status page.</summary>
internal sealed record OperatorPod(string Name, int Port)
{
    private const string Selector = "--selector=kvoperator.io/operator";
    private const string Lease = "lease/kv-operator";

    /// <summary>Searches all namespaces for the one in which the operator runs.</summary>
    public static async Task<string> FindNamespaceAsync(Kubectl kubectl)
    {
        JsonNode pods;
        try
        {
            pods = await kubectl.GetAsync("pods", Selector, "--all-namespaces");
        }
        catch (PluginException exception)
        {
            throw new PluginException(
                $"cannot search all namespaces for the operator: {exception.Message}\n" +
                "If you may read only some namespaces, name the operator's with --namespace.");
        }

        string[] spaces = [.. pods.Items("items").Select(pod => pod.Text("metadata.namespace")).Distinct()];
        return spaces switch
        {
            [var only] => only,
            [] => throw new PluginException("no namespace has a pod of the operator. Is the operator installed?"),
            _ => throw new PluginException(
                $"operators run in several namespaces, so choose one with --namespace: {string.Join(", ", spaces)}"),
        };
    }

    /// <summary>Finds the leading operator in the namespace of <paramref name="kubectl"/>.</summary>
    public static async Task<OperatorPod> FindLeaderAsync(Kubectl kubectl)
    {
        JsonNode[] running = [.. (await kubectl.GetAsync("pods", Selector)).Items("items").Where(IsRunning)];
        if (running.Length == 0)
        {
            throw new PluginException(
                $"no pod of the operator is running in the namespace {kubectl.Namespace}. " +
                "For this command, --namespace names the operator's namespace, and can be left out");
        }

        // A single pod leads or is about to. It has no Lease if leader election is off.
        if (running is [var only])
            return Of(only);

        // The holder of the Lease is named POD_ID.
        string holder = (await kubectl.GetIfExistsAsync(Lease)).Text("spec.holderIdentity").Split('_')[0];
        return Of(Array.Find(running, pod => pod.Name() == holder) ?? throw new PluginException(
            $"no pod of the operator in the namespace {kubectl.Namespace} has won the leader election yet"));
    }

    private static bool IsRunning(JsonNode pod) =>
        pod.Text("status.phase") == "Running" && pod.At("metadata.deletionTimestamp") is null;

    private static OperatorPod Of(JsonNode pod)
    {
        long? port = pod.Items("spec.containers").Where(container => container.Text("name") == "kv-operator")
            .SelectMany(container => container.Items("ports"))
            .FirstOrDefault(each => each.Text("name") == "metrics").Number("containerPort");
        return new OperatorPod(
            pod.Name(), (int?)port ?? throw new PluginException($"the pod {pod.Name()} has no port named metrics"));
    }
}
