using System.Security.Cryptography;

namespace Kv.Sandbox.ApiServer.Rules;

/// <summary>Allocates Service IPs in 127.N.128.0/17, where N identifies the sandbox. They are random; with 32,000
/// addresses, collisions are unlikely.</summary>
internal sealed class ServiceAddresses(byte network)
{
    public string Next() =>
        $"127.{network}.{RandomNumberGenerator.GetInt32(128, 256)}.{RandomNumberGenerator.GetInt32(1, 255)}";
}
