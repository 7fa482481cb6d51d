namespace Kv.Server.Metrics;

/// <summary>Metrics for health checks and scrapes.</summary>
public sealed class HealthMetrics(MetricRegistry registry)
{
    private readonly ScalarFamily<Gauge> _check = registry.GaugeFamily(
        "etcd_server_healthcheck", "Last result of each health check: 1 if it passed, otherwise 0.", "type", "name");

    private readonly ScalarFamily<Counter> _checks = registry.CounterFamily(
        "etcd_server_healthchecks_total", "Health checks run, by result.", "type", "name", "status");

    private readonly ScalarFamily<Counter> _scrapes = WithStatuses(registry.CounterFamily(
        "promhttp_metric_handler_requests_total", "Requests to /metrics, by HTTP status.", "code"));

    public Counter Healthy { get; } = registry.Counter("etcd_server_health_success", "Successful /health checks.");

    public Counter Unhealthy { get; } = registry.Counter("etcd_server_health_failures", "Failed /health checks.");

    public Gauge ScrapesInFlight { get; } = registry.Gauge(
        "promhttp_metric_handler_requests_in_flight", "Requests to /metrics in progress.");

    public void CountScrape(int status) =>
        _scrapes.With(status.ToString(System.Globalization.CultureInfo.InvariantCulture)).Increment();

    /// <param name="type"><c>livez</c> or <c>readyz</c>.</param>
    public void CountCheck(string type, string name, bool isGood)
    {
        _check.With(type, name).Set(isGood);
        _checks.With(type, name, isGood ? "success" : "error").Increment();
    }

    // As in etcd, these series exist before the first scrape.
    private static ScalarFamily<Counter> WithStatuses(ScalarFamily<Counter> scrapes)
    {
        foreach (string status in (string[])["200", "500", "503"])
            scrapes.With(status);
        return scrapes;
    }
}
