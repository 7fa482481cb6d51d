using System.Runtime.CompilerServices;
using Grpc.Core;
using Kv.Grpc;

namespace Kv.Server.Metrics;

/// <summary>Exposes the gRPC server's counters under the names that Go servers use. Every method's series exists at
/// startup with value 0, so rates include the first call.</summary>
public static class GrpcMetrics
{
    /// <summary>The labels that identify a method.</summary>
    internal static readonly string[] MethodLabels = ["grpc_method", "grpc_service", "grpc_type"];

    private static readonly (StatusCode Code, string Name)[] Codes =
    [
        .. Enum.GetValues<StatusCode>().Select(code => (code, code switch
        {
            StatusCode.OK => "OK",
            StatusCode.Cancelled => "Canceled",
            _ => code.ToString(),
        })).OrderBy(code => code.Item2, StringComparer.Ordinal),
    ];

    /// <param name="methods">Returns the methods of all servers. Called on every scrape.</param>
    public static void AddTo(MetricRegistry registry, Func<IReadOnlyList<GrpcMethod>> methods)
    {
        ConditionalWeakTable<GrpcMethod, MethodSeries> known = [];
        Add("grpc_server_started_total", "gRPC calls started.", counts => counts.Started);
        Add("grpc_server_msg_received_total", "gRPC messages received.", counts => counts.Received);
        Add("grpc_server_msg_sent_total", "gRPC messages sent.", counts => counts.Sent);
        registry.Add(new CallbackFamily(
            "grpc_server_handled_total", MetricKind.Counter,
            "gRPC calls completed, by status code.", () => Handled(Sorted())));
        registry.Counter("etcd_network_client_grpc_received_bytes_total", "Bytes received from gRPC clients.")
            .ReadFrom(() => methods().Sum(method => method.Counts.ReceivedBytes));
        registry.Counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to gRPC clients.")
            .ReadFrom(() => methods().Sum(method => method.Counts.SentBytes));

        void Add(string name, string help, Func<CallCounts, long> read) =>
            registry.Add(new CallbackFamily(name, MetricKind.Counter, help, () => Sorted()
                .Select(each => (each.Labels, (double)read(each.Counts)))));

        MethodSeries[] Sorted() =>
        [
            .. methods().OrderBy(method => method.Name, StringComparer.Ordinal)
                .ThenBy(method => method.Service, StringComparer.Ordinal)
                .Select(method => known.GetValue(method, static each => new MethodSeries(each))),
        ];
    }

    internal static string TypeName(MethodType type) => type switch
    {
        MethodType.Unary => "unary",
        MethodType.ClientStreaming => "client_stream",
        MethodType.ServerStreaming => "server_stream",
        _ => "bidi_stream",
    };

    private static IEnumerable<(MetricLabels, double)> Handled(MethodSeries[] methods) =>
        from code in Codes.Index()
        from method in methods
        select (method.ByCode[code.Index], (double)method.Counts.Handled(code.Item.Code));

    private static MetricLabels Labels(GrpcMethod method, params ReadOnlySpan<(string, string)> more) =>
        MetricLabels.Of(
        [
            .. more,
            ("grpc_method", method.Name),
            ("grpc_service", method.Service),
            ("grpc_type", TypeName(method.Type)),
        ]);

    /// <summary>Keeps the labels of a method, because building them takes longer than the rest of a scrape.</summary>
    private sealed class MethodSeries(GrpcMethod method)
    {
        public CallCounts Counts => method.Counts;

        public MetricLabels Labels { get; } = GrpcMetrics.Labels(method);

        public MetricLabels[] ByCode { get; } =
            [.. Codes.Select(code => GrpcMetrics.Labels(method, ("grpc_code", code.Name)))];
    }
}
