using Kv.Sandbox.Client;

namespace Kv.Operator.Tests.Sandbox;

/// <summary>Waits until a new CRD is served. The API server may still answer 404 for a moment after it reports the CRD
/// as established.</summary>
internal static class ServedKind
{
    /// <param name="path">The kind's collection path.</param>
    public static Task AwaitAsync(SandboxClient client, string path) =>
        Eventually.IsAsync(() => IsServedAsync(client, path));

    private static async Task<bool> IsServedAsync(SandboxClient client, string path)
    {
        try
        {
            await client.GetAsync($"{path}?resourceVersion=0");
            return true;
        }
        catch (ApiFaultException exception) when (exception.Code is 404 or 429)
        {
            return false;
        }
    }
}
