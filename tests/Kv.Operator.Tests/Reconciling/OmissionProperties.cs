using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Checks what the plan is asked to do when a spec loses fields, in every state of a change of TLS.</summary>
[Quick]
public sealed class OmissionProperties
{
    [Theory]
    [Seeds(300)]
    public void No_sequence_of_omissions_asks_for_a_more_open_port(int seed)
    {
        var random = new Random(seed);
        V1KvCluster cluster = RandomCluster(random);
        TlsRecord ports = TlsInForce.Recorded(cluster.Status)!.Value;
        KvClusterSpec complete = Save(cluster).Spec;

        for (int omissions = 0; omissions < 8; omissions++)
        {
            Omissions.OmitOne(cluster.Spec, random);
            ClusterLayout layout = Save(cluster);
            DesiredCluster desired = DesiredStateReader.Read(layout, new PlanTimeouts());

            // A port that the spec still names goes where the complete spec has sent it.
            TlsRecord asked = TlsInForce.Wanted(new V1KvCluster { Spec = complete });
            Assert.Null(desired.Problem);
            if (cluster.Spec.Tls?.Client is null)
                Assert.Equal(OpennessOf(ports.Client.Mode), OpennessOf(desired.Tls[0].Mode));
            else if (complete.Tls?.Client is not null)
                Assert.Equal(asked.Client.Mode, desired.Tls[0].Mode);
            if (cluster.Spec.Tls?.Peer is null)
                Assert.Equal(ports.Peer.HasCertificates ? TlsMode.Tls : TlsMode.Plain, desired.Tls[1].Mode);
            if (ports.Client.HasCertificates)
                Assert.True(layout.Tls!.Client!.RequireClientCertificate);
            Assert.Equal(Text(complete.NetworkPolicy), Text(layout.Spec.NetworkPolicy));
            Assert.Equal(Text(complete.Auth), Text(layout.Spec.Auth));
        }
    }

    /// <summary>A cluster in any TLS state, whose spec may ask for another state.</summary>
    private static V1KvCluster RandomCluster(Random random)
    {
        bool Coin() => random.Next(2) == 0;
        var spec = new KvClusterSpec { Auth = Coin() ? new AuthSpec { Enabled = true, SecretName = "login" } : null };
        Omissions.Close(spec);
        var status = new KvClusterStatus
        {
            ClusterId = "c1",
            Tls = new KvTlsStatus
            {
                Client = TlsInForce.Write(new TlsState((TlsMode)random.Next(4))),
                Peer = TlsInForce.Write(new TlsState((TlsMode)random.Next(4))),
                Settings = KubernetesJson.Clone(spec.Tls),
            },
        };
        (spec.Tls!.Client!.Enabled, spec.Tls.Client.AllowPlainText, spec.Tls.Peer!.Enabled) = (Coin(), Coin(), Coin());
        return new V1KvCluster { Metadata = new() { Name = "demo", Uid = "u" }, Spec = spec, Status = status };
    }

    /// <summary>Stores the settings in the status, as each pass does.</summary>
    private static ClusterLayout Save(V1KvCluster cluster)
    {
        cluster.Status.Security = KubernetesJson.Clone(SecuritySettings.Of(cluster));
        return new ClusterLayout(KubernetesJson.Clone(cluster), new OperatorDefaults());
    }

    private static (bool AcceptsPlainText, bool AcceptsTls) OpennessOf(TlsMode mode) =>
        (mode != TlsMode.Tls, mode != TlsMode.Plain);

    private static string Text<T>(T value) => KubernetesJson.Serialize(value);
}
