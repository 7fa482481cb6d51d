using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Operator.Members;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>A real etcd cluster in manually created pods that the operator does not manage.</summary>
internal sealed class EtcdPods : IAsyncDisposable
{
    private const string Label = "scenario-etcd";

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _stop = new();
    private readonly ScenarioFixture _site;
    private readonly string _name;
    private readonly Informer<V1Pod> _pods;
    private readonly Task _following;

    private readonly EtcdTrust? _trust;

    private EtcdPods(ScenarioFixture site, string name, EtcdTrust? trust)
    {
        _site = site;
        _name = name;
        _trust = trust;
        var options = new InformerOptions { Namespaces = [site.Space], LabelSelector = $"{Label}={name}" };
        _pods = new Informer<V1Pod>(site.Client, options, site.Metrics, NullLogger.Instance);
        _following = _pods.RunAsync(_stop.Token);
    }

    /// <param name="trust">The CA for client and peer TLS; null for plain text.</param>
    public static async Task<EtcdPods> StartAsync(ScenarioFixture site, int count, EtcdTrust? trust = null)
    {
        RealEtcd.MustBeThere();
        var etcds = new EtcdPods(site, site.NextName("old"), trust);
        await site.Client.CreateAsync(etcds.Service());
        if (trust is not null)
            await trust.KeepAsync(etcds._name, etcds.NamesOfPods());
        string[] names = [.. Enumerable.Range(0, count).Select(number => $"{etcds._name}-{number}")];
        string all = string.Join(',', names.Select(name => $"{name}={etcds.PeerUrlOf(name)}"));
        foreach (string name in names)
            await site.Client.CreateAsync(etcds.Pod(name, all));
        await etcds.UntilServingAsync(count);
        if (trust is not null)
            await etcds.NameAddressesAsync(trust);
        return etcds;
    }

    /// <summary>Three members of an old etcd, two of which joined as learners. The log is compacted, so a new member
    /// receives a database file that still lists them as learners.</summary>
    public static async Task<EtcdPods> StartWithHistoryAsync(ScenarioFixture site)
    {
        const int MoreThanTheLogKeeps = 5500;
        RealEtcd.MustBeThere(RealEtcd.OldVersion);
        var etcds = new EtcdPods(site, site.NextName("old"), trust: null);
        await site.Client.CreateAsync(etcds.Service());
        string first = $"{etcds._name}-0";
        string all = $"{first}={etcds.PeerUrlOf(first)}";
        await site.Client.CreateAsync(etcds.Pod(first, all, RealEtcd.OldImage));
        await etcds.UntilServingAsync(1);
        using var http = new HttpClient { BaseAddress = etcds.Serving()[0].Address };
        for (int number = 1; number < 3; number++)
        {
            string name = $"{etcds._name}-{number}";
            JsonNode added = await PostAsync(
                http, "cluster/member/add", $$"""{"isLearner":true,"peerURLs":["{{etcds.PeerUrlOf(name)}}"]}""");
            all += $",{name}={etcds.PeerUrlOf(name)}";
            await site.Client.CreateAsync(etcds.Pod(name, all, RealEtcd.OldImage, "existing"));
            await PostAsync(http, "cluster/member/promote", $$"""{"ID":"{{added["member"]!["ID"]}}"}""");
            await etcds.UntilServingAsync(number + 1);
        }

        await Parallel.ForAsync(
            0,
            MoreThanTheLogKeeps,
            new ParallelOptions { MaxDegreeOfParallelism = 32 },
            async (_, _) => await PostAsync(http, "kv/deleterange", """{"key":"AA=="}"""));
        return etcds;
    }

    // etcd refuses a change of the membership until its members are connected and the learner has caught up.
    private static async Task<JsonNode> PostAsync(HttpClient http, string method, string json)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (true)
        {
            using var body = new StringContent(json);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"/v3/{method}", UriKind.Relative), body);
            string answer = await response.Content.ReadAsStringAsync();
            if (response.IsSuccessStatusCode)
                return JsonNode.Parse(answer)!;
            Assert.True(TimeProvider.System.GetElapsedTime(start) < ScenarioCluster.WaitTimeout, $"{method}: {answer}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>The members that are ready for clients.</summary>
    public IReadOnlyList<MemberEndpoint> Serving() =>
    [
        .. _pods.List().Where(pod => pod.DeletionTimestamp() is null && ScenarioCluster.IsPodReady(pod))
            .OrderBy(pod => pod.Name())
            .Select(pod => new MemberEndpoint(pod.Name(), UrlOf(pod), UrlOf(pod).Host) { Trust = _trust?.Client }),
    ];

    public async Task UntilServingAsync(int count)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (Serving().Count != count)
        {
            Assert.True(
                TimeProvider.System.GetElapsedTime(start) < ScenarioCluster.WaitTimeout,
                $"Of the etcds serve {Serving().Count} and not {count}.\n{_site.Log}\n" +
                string.Join('\n', _pods.List().Select(pod => Kv.Kubernetes.Json.KubernetesJson.Serialize(pod.Status))));
            await timer.WaitForNextTickAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (V1Pod pod in _pods.List())
            await _site.Client.DeleteAsync<V1Pod>(pod.Name(), _site.Space);
        await _site.Client.DeleteAsync<V1Service>(_name, _site.Space);
        await _stop.CancelAsync();
        try
        {
            await _following;
        }
        catch (OperationCanceledException)
        {
            // Expected at shutdown.
        }

        _stop.Dispose();
    }

    private string Scheme => _trust is null ? "http" : "https";

    private Uri UrlOf(V1Pod pod) => new($"{Scheme}://{pod.Status.PodIP}:2379");

    private string PeerUrlOf(string name) => $"{Scheme}://{name}.{_name}.{_site.Space}.svc.cluster.local:2380";

    private string[] NamesOfPods() => [$"*.{_name}.{_site.Space}.svc.cluster.local"];

    /// <summary>Adds the pod IP addresses to the certificate once they are known, because clients connect by address.
    /// etcd reloads its certificate for each connection.</summary>
    private async Task NameAddressesAsync(EtcdTrust trust)
    {
        await trust.KeepAsync(_name, [.. NamesOfPods(), .. _pods.List().Select(pod => pod.Status.PodIP!)]);
        using var channels = new MemberChannels(TimeProvider.System);
        var calls = new GrpcMemberClient(channels, TimeProvider.System);
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        foreach (MemberEndpoint member in Serving())
        {
            while (await calls.AskAsync(member, CancellationToken.None) is null)
            {
                Assert.True(
                    TimeProvider.System.GetElapsedTime(start) < ScenarioCluster.WaitTimeout,
                    $"{member.Address} does not show a certificate for its address.\n{_site.Log}");
                await timer.WaitForNextTickAsync();
            }
        }
    }

    private IEnumerable<string> Tls() => _trust is null
        ? []
        : [
            "--cert-file=/tls/tls.crt", "--key-file=/tls/tls.key",
            "--trusted-ca-file=/tls/ca.crt", "--client-cert-auth",
            "--peer-cert-file=/tls/tls.crt", "--peer-key-file=/tls/tls.key",
            "--peer-trusted-ca-file=/tls/ca.crt", "--peer-client-cert-auth",
        ];

    private V1Service Service() => new()
    {
        Metadata = new V1ObjectMeta { Name = _name, NamespaceProperty = _site.Space },
        Spec = new V1ServiceSpec
        {
            ClusterIP = "None",
            PublishNotReadyAddresses = true,
            Selector = new Dictionary<string, string> { [Label] = _name },
            Ports = [new V1ServicePort { Name = "peer", Port = 2380, Protocol = "TCP" }],
        },
    };

    private V1Pod Pod(string name, string all, string image = RealEtcd.Image, string state = "new") => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = name,
            NamespaceProperty = _site.Space,
            Labels = new Dictionary<string, string> { [Label] = _name },
        },
        Spec = new V1PodSpec
        {
            Hostname = name,
            Subdomain = _name,
            RestartPolicy = "Never", // a removed member exits
            TerminationGracePeriodSeconds = 2,
            Containers =
            [
                new V1Container
                {
                    Name = "etcd",
                    Image = image,
                    Args =
                    [
                        $"--name={name}",
                        "--data-dir=/var/lib/etcd/data",
                        $"--listen-client-urls={Scheme}://$(POD_IP):2379",
                        $"--advertise-client-urls={Scheme}://$(POD_IP):2379",
                        "--listen-metrics-urls=http://$(POD_IP):2381",
                        $"--listen-peer-urls={Scheme}://$(POD_IP):2380",
                        $"--initial-advertise-peer-urls={PeerUrlOf(name)}",
                        $"--initial-cluster={all}",
                        $"--initial-cluster-state={state}",
                        "--snapshot-count=200", // so that new members need a snapshot
                        .. Tls(),
                    ],
                    Env =
                    [
                        new V1EnvVar
                        {
                            Name = "POD_IP",
                            ValueFrom = new V1EnvVarSource
                            {
                                FieldRef = new V1ObjectFieldSelector { FieldPath = "status.podIP" },
                            },
                        },
                    ],
                    ReadinessProbe = new V1Probe
                    {
                        HttpGet = new V1HTTPGetAction { Path = "/health", Port = 2381 },
                        PeriodSeconds = 1,
                        FailureThreshold = 1,
                    },
                    VolumeMounts = [.. Mounts()],
                },
            ],
            Volumes = [.. Volumes()],
        },
    };

    private IEnumerable<V1VolumeMount> Mounts()
    {
        yield return new V1VolumeMount { Name = "data", MountPath = "/var/lib/etcd" };
        if (_trust is not null)
            yield return new V1VolumeMount { Name = "tls", MountPath = "/tls" };
    }

    private IEnumerable<V1Volume> Volumes()
    {
        yield return new V1Volume { Name = "data", EmptyDir = new V1EmptyDirVolumeSource() };
        if (_trust is not null)
            yield return new V1Volume { Name = "tls", Secret = new V1SecretVolumeSource { SecretName = _name } };
    }
}
