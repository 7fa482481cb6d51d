using System.Text;
using Kv.Kubernetes.Metrics;

namespace Kv.Operator.Tests;

internal static class MetricsText
{
    /// <summary>Returns the text that <c>/metrics</c> would serve.</summary>
    public static string Write(this MetricsExporter exporter)
    {
        using var text = new MemoryStream();
        exporter.Registry.CollectAndExportAsTextAsync(text).GetAwaiter().GetResult();
        return Encoding.UTF8.GetString(text.ToArray());
    }
}
