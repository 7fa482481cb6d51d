using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using k8s.Models;
using Kv.Client.Tls;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Reconciling;

namespace Kv.Operator.Tests.Access;

/// <summary>A simulated cluster that requires client certificates, with the KvUser "shop".</summary>
internal sealed class UserWorld : IDisposable
{
    public const string Register = "demo-issued-certificates";

    public UserWorld(bool? isAuthEnabled = true, int replicas = 1, string uid = "u-1")
    {
        World = new Harness(replicas, new TlsSpec { Client = new() { RequireClientCertificate = true } }, uid: uid);
        World.Auth = new SimulatedAuth(World);
        World.Change(cluster => cluster.Spec.Auth = new AuthSpec { Enabled = isAuthEnabled });
    }

    public static KeyPermission[] AllKeys => [new() { Prefix = "", Access = KeyAccess.ReadWrite }];

    public Harness World { get; }

    public MemoryApi Api => World.Api;

    public KvUserStatus Status => Api.All<V1KvUser>().Single().Status;

    public string Certificate => SecretOf("shop").Text("tls.crt");

    public V1Secret? SecretOf(string name) => Api.All<V1Secret>().SingleOrDefault(each => each.Name() == name);

    /// <summary>Runs the operator until the cluster is running, and then for one more minute.</summary>
    public async Task StartAsync()
    {
        await World.StepUntilAsync(() => World.Cluster!.Status.Phase == "Running");
        await World.RunAsync(minutes: 1);
    }

    public void ChangeUser(Action<V1KvUser> change) => Api.Change("shop", change);

    public void AddUser() => Api.Add(new V1KvUser
    {
        Metadata = new() { Name = "shop", NamespaceProperty = "default" },
        Spec = new KvUserSpec { Cluster = "demo" },
    });

    /// <summary>Whether the list of every member has the certificate.</summary>
    public bool IsRevoked(string pem)
    {
        V1Pod[] pods = [.. Api.All<V1Pod>()];
        Assert.NotEmpty(pods);
        return Array.TrueForAll(
            pods, pod => RevocationMount.IsIn(pod) && IsListed(pem, pod.GetAnnotation(Names.RevokedCertificates)));
    }

    /// <summary>Whether a member with this file refuses the certificate.</summary>
    public static bool IsListed(string pem, string file)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        var users = new RevokedUsers();
        foreach (byte[] block in BlocksIn(file, RevokedUsers.Label))
            users.Add(block);
        return users.Contains(certificate) || BlocksIn(file, "X509 CRL").Any(Contains);

        bool Contains(byte[] list) => list.AsSpan().IndexOf(certificate.IssuerName.RawData) >= 0 &&
            list.AsSpan().IndexOf(certificate.SerialNumberBytes.Span) >= 0;
    }

    public void Dispose() => World.Dispose();

    private static IEnumerable<byte[]> BlocksIn(string text, string label)
    {
        while (PemEncoding.TryFind(text, out PemFields fields))
        {
            if (text[fields.Label] == label)
                yield return Convert.FromBase64String(text[fields.Base64Data]);
            text = text[fields.Location.End..];
        }
    }
}
