using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>A node's metrics and logger.</summary>
internal sealed record NodeDiagnostics(NodeMetrics Metrics, ILogger Log);
