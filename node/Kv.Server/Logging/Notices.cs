using System.Diagnostics.CodeAnalysis;
using Kv.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Logs the configuration notices collected before logging was set up.</summary>
internal static class Notices
{
    [SuppressMessage("Performance", "CA1848", Justification = "The texts were made when the configuration was read.")]
    [SuppressMessage("Usage", "CA2254", Justification = "As above: these lines have no template.")]
    public static void WriteTo(ILogger log, IEnumerable<ConfigurationNotice> notices)
    {
        foreach (var notice in notices)
            log.Log(notice.Level, new EventId(0, "Configuration"), notice.Fields, null, (_, _) => notice.Message);
    }
}
