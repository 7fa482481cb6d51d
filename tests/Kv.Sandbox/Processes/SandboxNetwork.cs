using System.Net;

namespace Kv.Sandbox.Processes;

/// <summary>A sandbox's local addresses: A.B.0.x for servers, A.B.1.1 and up for pods, A.B.128.0 and up for Services.
/// </summary>
/// <param name="First">Normally 127. Upstream Kubernetes rejects Service endpoints in 127/8, so it uses another range
/// inside a network namespace.</param>
internal readonly record struct SandboxNetwork(byte First, byte Second)
{
    private const int ServicesFrom = 128;

    public IPAddress Server => Address(0, 1);

    public IPAddress Host => Address(0, 2);

    /// <summary>The Service CIDR.</summary>
    public string ServiceRange => $"{Address(ServicesFrom, 0)}/17";

    public IPAddress Address(int third, int fourth) => new([First, Second, (byte)third, (byte)fourth]);

    public bool IsService(IPAddress address) =>
        address.GetAddressBytes() is [var first, var second, >= ServicesFrom, _] && first == First && second == Second;
}
