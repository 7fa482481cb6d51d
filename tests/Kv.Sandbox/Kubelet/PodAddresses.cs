using Kv.Sandbox.Processes;

namespace Kv.Sandbox.Kubelet;

/// <summary>Allocates pod addresses round-robin, so that they are not reused soon.</summary>
internal sealed class PodAddresses(SandboxNetwork network)
{
    private const int HostsPerNet = 254;
    private const int NetsMax = 120;

    private readonly HashSet<string> _used = [with(StringComparer.Ordinal)];
    private readonly Lock _lock = new();
    private int _last;

    public string Take()
    {
        lock (_lock)
        {
            for (int attempt = 0; attempt < NetsMax * HostsPerNet; attempt++)
            {
                int number = _last++ % (NetsMax * HostsPerNet);
                string address = network.Address(1 + (number / HostsPerNet), 1 + (number % HostsPerNet)).ToString();
                if (_used.Add(address))
                    return address;
            }
        }

        throw new InvalidOperationException("All addresses of the sandbox are in use.");
    }

    public void Return(string address)
    {
        lock (_lock)
            _used.Remove(address);
    }
}
